// Shares the colour scheme with the manual. `deno doc` keeps its choice under "theme", and VitePress under another key.
{
  const key = "vitepress-theme-appearance";
  const chosen = localStorage.getItem(key);
  if (chosen === "dark" || chosen === "light") localStorage.setItem("theme", chosen);
  else localStorage.removeItem("theme");
  addEventListener("click", ({ target }) => {
    if (target.closest("#theme-toggle")) localStorage.setItem(key, localStorage.getItem("theme"));
  });
}
