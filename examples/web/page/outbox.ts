/**
 * Keeps what the user has sent until the server has it, also through a reload.
 *
 * @module
 */

/** A message with an id. The server uses the id to recognize a message that a reloaded page sends again. */
export interface Outgoing {
  readonly id: string;
  readonly room: string;
  readonly text: string;
}

/** The unconfirmed messages of one user in this tab, oldest first. */
export class Outbox {
  readonly #key: string;

  constructor(user: string) {
    this.#key = `outbox/${user}`;
  }

  list(): Outgoing[] {
    return JSON.parse(sessionStorage.getItem(this.#key) ?? "[]");
  }

  add(message: Outgoing): void {
    this.#save([...this.list(), message]);
  }

  remove(id: string): void {
    this.#save(this.list().filter((message) => message.id !== id));
  }

  #save(messages: readonly Outgoing[]): void {
    sessionStorage.setItem(this.#key, JSON.stringify(messages));
  }
}
