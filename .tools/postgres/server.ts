/**
 * PostgreSQL servers that tests and demos start, kill and throw away.
 *
 * @module
 */

import postgres from "postgres";
import { binariesFolder, succeed } from "./binaries.ts";

/** Who has the server where the tests run as root: PostgreSQL refuses to. */
const NOBODY = 65_534;

/** How long a server may take to apply a setting or to catch up. */
const WAIT_MS = 30_000;

/** What makes tests fast: what they store need not survive the machine. */
const FAST = ["fsync=off", "full_page_writes=off", "max_wal_size=256MB"];

/**
 * Runs a command until a line says by which signal it is to end. Where the tests were killed there is no line, and
 * nothing may be left of it: $0 is its folder. Who waits for the line is a process of its own, because Deno kills the
 * shell.
 */
const WATCHED = `exec 3<&0
trap '' INT QUIT TERM
"$@" 3<&- & child=$!
(
  if read signal <&3; then kill -$signal $child
  else
    kill -QUIT $child
    while kill -0 $child; do sleep 0.1; done
    rm -rf "$0"
  fi
) 2>/dev/null &
exec 3<&-
wait $child`;

/** Options of {@linkcode PostgresServer.start}. */
export interface ServerOptions {
  /** Settings, as `postgresql.conf` has them. */
  readonly settings?: readonly string[];
  /**
   * Bytes of a disk for its tables, which is full soon: they have to be made in the tablespace `small`. That takes a
   * machine that allows mounts.
   */
  readonly diskBytes?: number;
  /** The port, in place of a free one. */
  readonly port?: number;
}

/** A server with an empty database. `await using` ends it and removes its files. */
export class PostgresServer implements AsyncDisposable {
  /** Where it listens, on the loopback interface. */
  readonly port: number;
  /** What clients connect to. */
  readonly url: string;
  /** Its files, which belong to the user who runs it. */
  readonly folder: string;
  readonly #bin: string;
  readonly #options: ServerOptions;
  #process: Deno.ChildProcess | undefined;
  #log = "";
  #logged: Promise<void> = Promise.resolve();

  private constructor({ folder, bin }: { folder: string; bin: string }, password: string, options: ServerOptions) {
    this.folder = folder;
    this.#bin = bin;
    this.port = options.port ?? freePort();
    this.url = `postgres://tests:${password}@127.0.0.1:${this.port}/postgres`;
    this.#options = options;
  }

  /** Makes a server and starts it. */
  static start(options: ServerOptions = {}): Promise<PostgresServer> {
    const password = crypto.randomUUID();
    return PostgresServer.#start(password, options, async (folder, bin) => {
      await succeed(`${bin}/initdb`, [
        ...["--pgdata", `${folder}/data`, "--username", "tests", "--pwfile", `${folder}/password`],
        ...["--auth", "scram-sha-256", "--encoding", "UTF8", "--no-locale", "--no-sync"],
      ], asServer(folder));
    });
  }

  /** Starts a server in a new folder, once `fill` has written its files. */
  static async #start(
    password: string,
    options: ServerOptions,
    fill: (folder: string, bin: string) => Promise<void>,
    bin = binariesFolder(),
  ): Promise<PostgresServer> {
    const folder = await Deno.makeTempDir({ prefix: "cinema-postgres-" });
    try {
      await Deno.mkdir(`${folder}/small`);
      await Deno.writeTextFile(`${folder}/password`, password);
      if (Deno.uid() === 0) await succeed("chown", ["-R", `${NOBODY}:${NOBODY}`, folder]);
      await fill(folder, bin);
      const server = new PostgresServer({ folder, bin }, password, options);
      await server.run();
      return server;
    } catch (error) {
      await Deno.remove(folder, { recursive: true });
      throw error;
    }
  }

  /**
   * Starts a streaming replica, with the same user and password. It follows this server through `url`, which may be
   * that of a `Relay`.
   */
  replica(url: string = this.url): Promise<PostgresServer> {
    const settings = [...this.#options.settings ?? [], "wal_retrieve_retry_interval=200ms"];
    return PostgresServer.#start(new URL(this.url).password, { settings }, async (folder, bin) => {
      await succeed(`${bin}/pg_basebackup`, [
        ...["--dbname", url, "--pgdata", `${folder}/data`],
        ...["--write-recovery-conf", "--checkpoint", "fast", "--no-sync"],
      ], asServer(folder));
    });
  }

  /** Runs one of PostgreSQL's programs in this server's folder, as its user. Throws if it fails. */
  tool(name: string, ...args: string[]): Promise<string> {
    const options = asServer(this.folder);
    const env = { ...options.env, PGPASSWORD: new URL(this.url).password };
    return succeed(`${this.#bin}/${name}`, args, { ...options, env });
  }

  /** Starts a server from the files that `fill` writes to `data`, with the same user and password. */
  copy(
    fill: (data: string, as: Deno.CommandOptions) => Promise<unknown>,
    { bin = this.#bin, ...options }: ServerOptions & { readonly bin?: string } = {},
  ): Promise<PostgresServer> {
    const write = async (folder: string): Promise<void> => void await fill(`${folder}/data`, asServer(folder));
    return PostgresServer.#start(new URL(this.url).password, options, write, bin);
  }

  /** Makes commits wait for a replica, or no longer. Resolves when the setting is in force. */
  async setSynchronous(isSynchronous: boolean): Promise<void> {
    const names = isSynchronous ? "*" : "";
    await this.value(`alter system set synchronous_standby_names = '${names}'`);
    await this.value("select pg_reload_conf()");
    await this.#until(`select current_setting('synchronous_standby_names') = '${names}'`);
    if (isSynchronous) await this.#until("select count(*) > 0 from pg_stat_replication where sync_state = 'sync'");
  }

  /** Resolves when a replica has replayed all that this server has written so far. */
  async replayedBy(replica: PostgresServer): Promise<void> {
    const position = await this.value("select pg_current_wal_flush_lsn()");
    await replica.#until(`select pg_last_wal_replay_lsn() >= '${position}'`);
  }

  /** Makes a replica a primary, whose commits wait for nobody. */
  async promote(): Promise<void> {
    await this.setSynchronous(false);
    await this.value("select pg_promote()");
  }

  /** Runs a statement on a connection of its own, and returns the first value of its result. */
  async value(text: string): Promise<unknown> {
    const client = postgres(this.url, { max: 1, onnotice: () => {} });
    try {
      return (await client.unsafe(text).values())[0]?.[0];
    } finally {
      await client.end();
    }
  }

  async #until(condition: string): Promise<void> {
    for (const end = Date.now() + WAIT_MS; await this.value(condition) !== true;) {
      if (Date.now() > end) throw new Error(`Still false after ${WAIT_MS} ms: ${condition}`);
      await this.value("select pg_sleep(0.05)");
    }
  }

  /** Lets it run, again after {@linkcode PostgresServer.stop}; resolves when it takes connections. */
  async run(): Promise<void> {
    const { settings = [], diskBytes } = this.#options;
    const address = [`port=${this.port}`, "listen_addresses=127.0.0.1", "unix_socket_directories="];
    const all = [...address, ...FAST, ...settings].flatMap((setting) => ["-c", setting]);
    const server = [`${this.#bin}/postgres`, "-D", `${this.folder}/data`, ...all];
    const command = ["sh", "-c", WATCHED, this.folder, ...server];
    const user = asServer(this.folder);
    if (diskBytes !== undefined) {
      const disk = `mount -t tmpfs -o size=${diskBytes},uid=${NOBODY} tmpfs ${this.folder}/small`;
      const become = `exec setpriv --reuid ${NOBODY} --regid ${NOBODY} --clear-groups "$@"`;
      command.unshift("unshare", "--mount", "sh", "-c", `${disk} && ${become}`, "sh");
      delete user.uid;
      delete user.gid;
    }
    this.#process = new Deno.Command(command[0]!, {
      ...{ args: command.slice(1), ...user },
      ...{ stdin: "piped", stdout: "null", stderr: "piped" },
    }).spawn();
    const ready = Promise.withResolvers<void>();
    this.#logged = this.#read(this.#process.stderr, ready);
    await ready.promise;
  }

  /**
   * Ends it: at once and in order, which breaks all connections, or as a crash does, after which it has to recover.
   */
  async stop(how: "in order" | "crash" = "in order"): Promise<void> {
    const process = this.#process;
    if (process === undefined) return;
    this.#process = undefined;
    const writer = process.stdin.getWriter();
    // "Immediate shutdown" ends all of its processes without a word to clients or to the disk.
    await writer.write(new TextEncoder().encode(how === "crash" ? "QUIT\n" : "INT\n"));
    await writer.close();
    await process.status;
    await this.#logged;
  }

  /** Keeps a copy of everything that it has; it must not run. */
  async keep(): Promise<void> {
    await succeed("cp", ["-a", `${this.folder}/data`, `${this.folder}/kept`]);
  }

  /** Puts the copy in the place of what it has. */
  async restore(): Promise<void> {
    await Deno.remove(`${this.folder}/data`, { recursive: true });
    await Deno.rename(`${this.folder}/kept`, `${this.folder}/data`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop("crash");
    await Deno.remove(this.folder, { recursive: true });
  }

  async #read(log: ReadableStream<BufferSource>, { resolve, reject }: PromiseWithResolvers<void>): Promise<void> {
    for await (const text of log.pipeThrough(new TextDecoderStream())) {
      this.#log = `${this.#log}${text}`.slice(-10_000);
      if (/ready to accept (read-only )?connections/.test(this.#log)) resolve();
    }
    reject(new Error(`The server has ended: ${this.#log}`));
    this.#log = "";
  }
}

/** How the programs of a server are started. */
function asServer(folder: string): Deno.CommandOptions {
  const user = Deno.uid() === 0 ? { uid: NOBODY, gid: NOBODY } : {};
  return {
    ...user,
    cwd: folder,
    clearEnv: true,
    env: { LC_ALL: "C", TZ: "UTC", PATH: "/usr/bin:/bin:/usr/sbin:/sbin" },
  };
}

/**
 * A port of the loopback interface that is free at the moment. It is below those that the system gives to connections,
 * so that none of them takes it while its server restarts.
 */
export function freePort(): number {
  for (;;) {
    try {
      using listener = Deno.listen({ hostname: "127.0.0.1", port: 22_000 + Math.floor(Math.random() * 10_000) });
      return listener.addr.port;
    } catch (error) {
      if (!(error instanceof Deno.errors.AddrInUse)) throw error;
    }
  }
}
