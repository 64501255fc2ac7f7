// The types of the package where Bun has installed it from its URL. Bun skips the `prepare` script, so there is no
// `dist/`, and TypeScript checks the sources with the user's settings. They need the web's types, and the name `Deno`.

/// <reference lib="dom" />
/// <reference lib="dom.asynciterable" />

declare const Deno: any;
declare namespace Deno {
  type FsFile = any;
  type PermissionDescriptor = any;
  type TcpConn = any;
  type TcpListener = any;
}

declare module "@cinema/cinema" {
  export * from "#source/mod.ts";
}
declare module "@cinema/cinema/remote" {
  export * from "#source/remote/mod.ts";
}
declare module "@cinema/cinema/cluster" {
  export * from "#source/cluster/mod.ts";
}
declare module "@cinema/cinema/keyed" {
  export * from "#source/src/entities/keyed/mod.ts";
}
declare module "@cinema/cinema/durable" {
  export * from "#source/src/durable/mod.ts";
}
declare module "@cinema/cinema/web" {
  export * from "#source/src/web/mod.ts";
}
declare module "@cinema/cinema/client" {
  export * from "#source/src/web/browser/mod.ts";
}
declare module "@cinema/cinema/threads" {
  export * from "#source/cluster/threads/mod.ts";
}
declare module "@cinema/cinema/observer" {
  export * from "#source/src/observer/mod.ts";
}
declare module "@cinema/cinema/telemetry" {
  export * from "#source/src/telemetry/mod.ts";
}
declare module "@cinema/cinema/cli" {}
declare module "@cinema/cinema/testing" {
  export * from "#source/src/testing/mod.ts";
}
