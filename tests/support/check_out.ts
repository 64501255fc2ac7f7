/** Extracts a commit into `folder`, and adds `files` from this checkout, which must work with both versions. */
export async function checkOut(commit: string, folder: string, files: readonly string[]): Promise<void> {
  const shell = new Deno.Command("sh", {
    args: ["-c", 'git archive --format=tar "$1" | tar -x -C "$2"', "sh", commit, folder],
  });
  const { success, stderr } = await shell.output();
  if (!success) throw new Error(`Cannot check out ${commit}: ${new TextDecoder().decode(stderr)}`);
  for (const file of files) {
    await Deno.mkdir(`${folder}/${file}`.replace(/[^/]+$/, ""), { recursive: true });
    await Deno.copyFile(file, `${folder}/${file}`);
  }
}
