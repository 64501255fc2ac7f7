// Importing this takes all permissions from the isolate, as in plain `deno test`.

for (const name of ["net", "read", "write", "run"] as const) Deno.permissions.revokeSync({ name });
