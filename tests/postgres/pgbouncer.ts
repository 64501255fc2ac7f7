/**
 * PgBouncer between the tests and their server: it gives a connection of the server to whoever has a transaction, so
 * that nothing is left of the last one who had it.
 *
 * @module
 */

/** Who runs it where the tests run as root: it refuses to. */
const NOBODY = 65_534;

/** Debian has it where only administrators look. */
const PATH = `${Deno.env.get("PATH")}:/usr/sbin`;

/** Whether this machine has it; tests that need it are ignored elsewhere, and say so. */
export const hasPgBouncer: boolean = (() => {
  try {
    return new Deno.Command("pgbouncer", { args: ["--version"], env: { PATH }, stdout: "null" }).outputSync().success;
  } catch {
    return false;
  }
})();

/** Runs a test behind PgBouncer; `url` is where it listens, on `host`. */
export async function behindPgBouncer(
  server: string,
  act: (url: string) => Promise<void>,
  host = "127.0.0.1",
): Promise<void> {
  const folder = await Deno.makeTempDir({ prefix: "cinema-pgbouncer-" });
  const url = new URL(server);
  const { hostname, username, password, pathname } = url;
  const target = `host=${hostname} port=${url.port || 5432} user=${username} password=${password}`;
  {
    using listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
    url.port = `${listener.addr.port}`;
  }
  url.hostname = host;
  await Deno.writeTextFile(
    `${folder}/pgbouncer.ini`,
    `[databases]
${pathname.slice(1)} = ${target}
[pgbouncer]
listen_addr = ${host}
listen_port = ${url.port}
unix_socket_dir =
auth_type = any
pool_mode = transaction
default_pool_size = 3
ignore_startup_parameters = extra_float_digits
`,
  );
  const user = Deno.uid() === 0 ? { uid: NOBODY, gid: NOBODY } : {};
  if (Deno.uid() === 0) {
    await Deno.chown(folder, NOBODY, NOBODY);
    await Deno.chown(`${folder}/pgbouncer.ini`, NOBODY, NOBODY);
  }
  const process = new Deno.Command("pgbouncer", {
    args: ["pgbouncer.ini"],
    cwd: folder,
    env: { PATH },
    ...user,
    stdout: "null",
    stderr: "piped",
  }).spawn();
  const ready = Promise.withResolvers<void>();
  const reading = (async () => {
    let log = "";
    for await (const text of process.stderr.pipeThrough(new TextDecoderStream())) {
      log += text;
      if (log.includes("process up")) ready.resolve();
    }
    ready.reject(new Error(`PgBouncer has ended: ${log}`));
  })();
  try {
    await ready.promise;
    await act(url.href);
  } finally {
    process.kill("SIGKILL");
    await process.status;
    await reading;
    await Deno.remove(folder, { recursive: true });
  }
}
