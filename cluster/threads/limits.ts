/**
 * Every bound and default of threads, with its reason.
 * @module
 */

/** Threads of one start. Each learns the names of every other, so the cost of a start grows with the square of this. */
export const THREADS_MAX = 64;

/**
 * Threads that start before the first one has loaded its module. Under `deno test` each of them type-checks the module,
 * until one has cached the result.
 */
export const FIRST_STARTS_MAX = 4;

/** Bytes that may be on their way in one direction of a connection: a thousand small messages. A power of two. */
export const BUFFER_BYTES = 65_536;

/** Reads after which timers and other connections get their turn, even if bytes keep coming. */
export const READS_PER_TURN = 16;

/**
 * The same in bytes: fewer small messages than a default mailbox holds. An actor that the scheduler has paused
 * continues before its mailbox is full, so its senders keep their credit.
 */
export const BYTES_PER_TURN = 8_192;

/**
 * Microtasks that a write takes after its bytes are on their way. Messages of a busy sender gather meanwhile, so that
 * the other thread is woken once for many of them.
 */
export const GATHER_MICROTASKS = 64;

/** Ms that a reader polls for bytes before it sleeps: about what it takes to fall asleep and be woken. */
export const POLL_MS = 0.1;

/** Waits without polling after a poll has found nothing, so that rare messages cost little. */
export const SLEEPS_AFTER_POLL = 16;

/** MB of the heap of a thread. There is always a limit: without one, Deno ends the process when a heap is full. */
export const HEAP_MB_MAX = 2_048;

/** The least that this may be: a thread needs about as much to load its modules. */
export const HEAP_MB_MIN = 32;

/** Ms between two looks at whether the heap has been full. */
export const HEAP_CHECK_MS = 100;

/** Ms that a thread has to load its module, set up, and learn the names of the others: enough on a crowded machine. */
export const START_TIMEOUT_MS = 60_000;

/** Ms after which a request for names is repeated. None is lost here, and repeats would swamp a crowded machine. */
export const FETCH_RETRY_MS = 60_000;

/** Ms between two looks at whether the event loop of a thread runs. */
export const PING_MS = 1_000;

/** Ms without an answer after which a `blocked` event tells of a thread: by then asks to it time out. */
export const BLOCKED_AFTER_MS = 5_000;

/** Ms without an answer after which a thread is given up. Threads are for long computations, so it is generous. */
export const BLOCKED_TIMEOUT_MS = 60_000;

/** Ms that a shutdown may take, as that of an actor system. */
export const SHUTDOWN_TIMEOUT_MS = 10_000;

/** Characters of an error on the console. */
export const LOGGED_CHARS_MAX = 500;
