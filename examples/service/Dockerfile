FROM denoland/deno:2.9.6
WORKDIR /app
COPY . .
RUN deno install --entrypoint main.ts && chown -R deno:deno "$DENO_DIR"
USER deno
ENV HOST=0.0.0.0
EXPOSE 8080
HEALTHCHECK --interval=10s --start-period=30s \
  CMD ["deno", "eval", "--no-config", "Deno.exit((await fetch('http://127.0.0.1:8080/health')).ok ? 0 : 1)"]
# Deno starts without a shell, so that it gets the SIGTERM.
CMD ["run", "--cached-only", "--no-prompt", "--allow-net", "--allow-env", "main.ts"]
