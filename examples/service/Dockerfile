FROM denoland/deno:2.9.11
WORKDIR /app
COPY . .
RUN deno install --entrypoint main.ts && chown -R deno:deno "$DENO_DIR"
USER deno
ENV HOST=0.0.0.0
EXPOSE 8080
# A worker without a WORKER_PORT serves no /health, so it counts as healthy while it runs.
HEALTHCHECK --interval=10s --start-period=30s CMD ["deno", "eval", "--no-config", "\
  const { ROLE, PORT = 8080, WORKER_PORT } = Deno.env.toObject(); \
  const port = ROLE === 'worker' ? WORKER_PORT : PORT; \
  if (port) Deno.exit((await fetch('http://127.0.0.1:' + port + '/health')).ok ? 0 : 1);"]
# Deno starts without a shell, so that it gets the SIGTERM.
CMD ["run", "--cached-only", "--no-prompt", "--allow-net", "--allow-env", "main.ts"]
