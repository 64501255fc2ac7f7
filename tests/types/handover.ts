/**
 * Which states the option `handover` accepts. The compiler checks this file; nothing runs it.
 * @module
 */

import { MethodActor, type TimerHandle } from "../../mod.ts";
import { type Entities, entity } from "../../src/durable/mod.ts";

declare const entities: Entities;
class Board {
  clear(): void {}
}
class Game extends MethodActor {
  static scores = (game: Game): Map<string, number> => game.#scores;
  readonly #scores: Map<string, number>;
  readonly board: Board = new Board();
  readonly turn: { player: string; timer?: TimerHandle } = { player: "ada" };
  constructor(scores: Map<string, number> = new Map()) {
    super();
    this.#scores = scores;
  }
  play(): void {}
}
const Games = entity<Game>("game");

entities.hostInMemory(Games, () => new Game());
entities.hostInMemory(Games, (_, scores?: Map<string, number>) => new Game(scores), { handover: Game.scores });
entities.hostInMemory(Games, (_, _player?: string) => new Game(), { handover: (game) => game.turn.player });
// @ts-expect-error The class is not registered.
entities.hostInMemory(Games, (_, _board?: Board) => new Game(), { handover: (game) => game.board });
// @ts-expect-error A timer cannot move.
entities.hostInMemory(Games, (_, _turn?: Game["turn"]) => new Game(), { handover: (game) => game.turn });
// @ts-expect-error The factory takes no state.
entities.hostInMemory(Games, () => new Game(), { handover: Game.scores });
// @ts-expect-error The factory takes another state.
entities.hostInMemory(Games, (_, _round?: number) => new Game(), { handover: Game.scores });
// @ts-expect-error The function must not be async.
entities.hostInMemory(Games, (_, _round?: number) => new Game(), { handover: async () => await 1 });
// @ts-expect-error A new key has no state, so the parameter must be optional.
entities.hostInMemory(Games, (_: string, _round: number) => new Game(), { handover: () => 1 });

interface Moves {
  at: Date;
  next: Moves[];
}
export function accepted<S>(save: (game: Game) => S, moves?: Moves): void {
  entities.hostInMemory(Games, (_, _moves?: Moves) => new Game(), { handover: () => moves });
  entities.hostInMemory(Games, (_, _any?: unknown) => new Game(), { handover: () => moves });
  entities.hostInMemory(Games, (_, _phase?: "open" | "over") => new Game(), { handover: () => "open" as const });
  entities.hostInMemory(Games, (_, _state?: S) => new Game(), { handover: save });
}
