// The outcomes of the matrix on Deno. If a change to restarts alters them, judge each cell before you accept it.
//
// The columns are the trees: the actor restarts alone, with its parent, and in a one-for-all group. A cell has:
// - "ok", "deaf" (alive, but it hears or serves nothing) or "dead";
// - the good items that were handled, of 99 in a burst and of 19 if paced; or the flushes, of 10;
// - "wiped" if an instance that had already answered was replaced;
// - "r" with the counted restarts unless there was one, and "s" with the starts unless there were two.
// A storm has the turns of the event loop that the bystander's asks took.
//
// Each "deaf" or "dead" server needs a back-off, as the reference says. A source that is locked for good must fail.

export const OUTCOMES: Record<"FEEDS" | "STORMS" | "SERVERS" | "FAKE_TIMERS", string> = {
  FEEDS: `
plain / actor / burst                             | ok 98          | ok 97          | ok 97
plain / actor / paced                             | ok 19          | ok 19          | ok 19
plain / loop / burst                              | ok 97          | ok 95          | ok 95
plain / loop / paced                              | ok 19          | ok 19          | ok 19
plain / keyed actor / burst                       | ok 98          | ok 97          | ok 97
plain / keyed actor / paced                       | ok 19          | ok 19          | ok 19
plain / keyed loop / burst                        | ok 97          | ok 95          | ok 95
plain / keyed loop / paced                        | ok 19          | ok 19          | ok 19
async cancel / actor / burst                      | ok 96          | ok 95          | ok 95
async cancel / actor / paced                      | ok 19          | ok 19          | ok 19
async cancel / loop / burst                       | ok 92          | ok 91          | ok 91
async cancel / loop / paced                       | ok 19          | ok 19          | ok 19
async cancel / keyed actor / burst                | ok 96          | ok 95          | ok 95
async cancel / keyed actor / paced                | ok 19          | ok 19          | ok 19
async cancel / keyed loop / burst                 | ok 92          | ok 91          | ok 91
async cancel / keyed loop / paced                 | ok 19          | ok 19          | ok 19
cancel after an await / actor / burst             | ok 96          | ok 95          | ok 95
cancel after an await / actor / paced             | ok 19          | ok 19          | ok 19
cancel after an await / loop / burst              | ok 92          | ok 91          | ok 91
cancel after an await / loop / paced              | ok 19          | ok 19          | ok 19
cancel after an await / keyed actor / burst       | ok 96          | ok 95          | ok 95
cancel after an await / keyed actor / paced       | ok 19          | ok 19          | ok 19
cancel after an await / keyed loop / burst        | ok 92          | ok 91          | ok 91
cancel after an await / keyed loop / paced        | ok 19          | ok 19          | ok 19
1 transform / actor / burst                       | ok 96          | ok 95          | ok 95
1 transform / actor / paced                       | ok 19          | ok 19          | ok 19
1 transform / loop / burst                        | ok 87          | ok 86          | ok 86
1 transform / loop / paced                        | ok 19          | ok 19          | ok 19
1 transform / keyed actor / burst                 | ok 96          | ok 95          | ok 95
1 transform / keyed actor / paced                 | ok 19          | ok 19          | ok 19
1 transform / keyed loop / burst                  | ok 87          | ok 86          | ok 86
1 transform / keyed loop / paced                  | ok 19          | ok 19          | ok 19
2 transforms / actor / burst                      | ok 96          | ok 95          | ok 95
2 transforms / actor / paced                      | ok 19          | ok 19          | ok 19
2 transforms / loop / burst                       | ok 82          | ok 81          | ok 81
2 transforms / loop / paced                       | ok 19          | ok 19          | ok 19
2 transforms / keyed actor / burst                | ok 96          | ok 95          | ok 95
2 transforms / keyed actor / paced                | ok 19          | ok 19          | ok 19
2 transforms / keyed loop / burst                 | ok 82          | ok 81          | ok 81
2 transforms / keyed loop / paced                 | ok 19          | ok 19          | ok 19
3 transforms / actor / burst                      | ok 95          | ok 95          | ok 95
3 transforms / actor / paced                      | ok 19          | ok 19          | ok 19
3 transforms / loop / burst                       | ok 77          | ok 76          | ok 76
3 transforms / loop / paced                       | ok 19          | ok 19          | ok 19
3 transforms / keyed actor / burst                | ok 95          | ok 95          | ok 95
3 transforms / keyed actor / paced                | ok 19          | ok 19          | ok 19
3 transforms / keyed loop / burst                 | ok 77          | ok 76          | ok 76
3 transforms / keyed loop / paced                 | ok 19          | ok 19          | ok 19
6 transforms / actor / burst                      | ok 86          | ok 85          | ok 85
6 transforms / actor / paced                      | ok 19          | ok 19          | ok 19
6 transforms / loop / burst                       | ok 62          | ok 61          | ok 61
6 transforms / loop / paced                       | ok 19          | ok 19          | ok 19
6 transforms / keyed actor / burst                | ok 86          | ok 85          | ok 85
6 transforms / keyed actor / paced                | ok 19          | ok 19          | ok 19
6 transforms / keyed loop / burst                 | ok 62          | ok 61          | ok 61
6 transforms / keyed loop / paced                 | ok 19          | ok 19          | ok 19
generator / actor / burst                         | ok 98          | ok 97          | ok 96
generator / actor / paced                         | ok 19          | ok 19          | ok 19
generator / loop / burst                          | ok 86          | ok 84          | ok 83
generator / loop / paced                          | ok 19          | ok 19          | ok 19
generator / keyed actor / burst                   | ok 98          | ok 97          | ok 96
generator / keyed actor / paced                   | ok 19          | ok 19          | ok 19
generator / keyed loop / burst                    | ok 86          | ok 84          | ok 83
generator / keyed loop / paced                    | ok 19          | ok 19          | ok 19
Node stream / actor / burst                       | ok 10          | ok 10          | ok 10
Node stream / actor / paced                       | ok 19          | ok 19          | ok 19
Node stream / loop / burst                        | ok 10          | ok 10          | ok 10
Node stream / loop / paced                        | ok 19          | ok 19          | ok 19
Node stream / keyed actor / burst                 | ok 10          | ok 10          | ok 10
Node stream / keyed actor / paced                 | ok 19          | ok 19          | ok 19
Node stream / keyed loop / burst                  | ok 10          | ok 10          | ok 10
Node stream / keyed loop / paced                  | ok 19          | ok 19          | ok 19
preventCancel, 1 / actor / burst                  | ok 99          | ok 99          | ok 99
preventCancel, 1 / actor / paced                  | ok 19          | ok 19          | ok 19
preventCancel, 1 / loop / burst                   | ok 99          | ok 99          | ok 99
preventCancel, 1 / loop / paced                   | ok 19          | ok 19          | ok 19
preventCancel, 3 / actor / burst                  | ok 99          | ok 99          | ok 99
preventCancel, 3 / actor / paced                  | ok 19          | ok 19          | ok 19
preventCancel, 3 / loop / burst                   | ok 99          | ok 99          | ok 99
preventCancel, 3 / loop / paced                   | ok 19          | ok 19          | ok 19
preventCancel, signal / actor / burst             | ok 99          | ok 99          | ok 99
preventCancel, signal / actor / paced             | ok 19          | ok 19          | ok 19
preventCancel, signal / loop / burst              | ok 99          | ok 99          | ok 99
preventCancel, signal / loop / paced              | ok 19          | ok 19          | ok 19
locked for good / actor / burst                   | dead 10 r3 s4  | dead 10 r3 s4  | dead 10 r3 s4
locked for good / actor / paced                   | dead 10 r3 s4  | dead 10 r3 s4  | dead 10 r3 s4
locked for good / loop / burst                    | dead 10 r3 s4  | dead 10 r3 s4  | dead 10 r3 s4
locked for good / loop / paced                    | dead 10 r3 s4  | dead 10 r3 s4  | dead 10 r3 s4
EventTarget / actor / burst                       | ok 99          | ok 98          | ok 98
EventTarget / actor / paced                       | ok 19          | ok 19          | ok 19
EventTarget / loop / burst                        | ok 98          | ok 96          | ok 95
EventTarget / loop / paced                        | ok 19          | ok 19          | ok 19
EventTarget beside plain / actor / burst          | ok 99          | ok 98          | ok 98
EventTarget beside plain / actor / paced          | ok 19          | ok 19          | ok 19
EventTarget beside plain / loop / burst           | ok 98          | ok 96          | ok 95
EventTarget beside plain / loop / paced           | ok 19          | ok 19          | ok 19
EventTarget beside pipe / actor / burst           | ok 96          | ok 96          | ok 96
EventTarget beside pipe / actor / paced           | ok 19          | ok 19          | ok 19
EventTarget beside pipe / loop / burst            | ok 93          | ok 92          | ok 91
EventTarget beside pipe / loop / paced            | ok 19          | ok 19          | ok 19
EventTarget beside preventCancel / actor / burst  | ok 96          | ok 96          | ok 96
EventTarget beside preventCancel / actor / paced  | ok 19          | ok 19          | ok 19
EventTarget beside preventCancel / loop / burst   | ok 93          | ok 92          | ok 91
EventTarget beside preventCancel / loop / paced   | ok 19          | ok 19          | ok 19`,
  STORMS: `
1,000 at once / no stream                         | 2 turns
1,000 at once / plain                             | 2 turns
1,000 at once / pipe                              | 2 turns
1,000 in turn / no stream                         | 2 turns
1,000 in turn / plain                             | 2 turns
1,000 in turn / pipe                              | 2 turns
3 for ever / no stream                            | 0 turns
3 for ever / plain                                | 0 turns
3 for ever / pipe                                 | 0 turns`,
  SERVERS: `
listener / no stream                              | ok             | ok             | ok
listener / plain                                  | ok             | ok             | ok
listener / pipe                                   | ok             | ok             | ok
wrapped listener / no stream                      | ok s3          | ok s3          | ok s3
wrapped listener / plain                          | ok s3          | ok s3          | ok s3
wrapped listener / pipe                           | ok s3          | ok s3          | ok s3
serve / no stream                                 | ok s3          | ok s3          | ok s3
serve / plain                                     | ok s3          | ok s3          | ok s3
serve / pipe                                      | ok s3          | ok s3          | ok s3
serve in a handler / no stream                    | dead r3 s4     | dead r3 s4     | dead r3 s4
serve in a handler / plain                        | ok wiped r2 s3 | ok r2 s3       | ok wiped r2 s3
serve in a handler / pipe                         | ok wiped r2 s3 | ok r2 s3       | ok wiped r2 s3
serve unawaited / no stream                       | deaf           | deaf           | deaf
serve unawaited / plain                           | deaf           | deaf           | deaf
serve unawaited / pipe                            | deaf           | deaf           | deaf
serve unawaited, caught / no stream               | deaf           | deaf           | deaf
serve unawaited, caught / plain                   | deaf           | deaf           | deaf
serve unawaited, caught / pipe                    | deaf           | deaf           | deaf
optional serve, port taken / no stream            | ok             | ok             | ok
optional serve, port taken / plain                | ok             | ok             | ok
optional serve, port taken / pipe                 | ok             | ok             | ok`,
  FAKE_TIMERS: `
plain                                             | ok 10          | ok 10          | ok 10
async cancel                                      | ok 10          | ok 10          | ok 10
1 transform                                       | ok 10          | ok 10          | ok 10
3 transforms                                      | ok 10          | ok 10          | ok 10
preventCancel, 3                                  | ok 10          | ok 10          | ok 10`,
};
