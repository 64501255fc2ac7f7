import { Rejection } from "@cinema/cinema";
import { DurableMethodActor, entity } from "@cinema/cinema/durable";

export class Stock extends DurableMethodActor<{ left: number }> {
  add({ count }: { count: number }): number {
    return this.state.left += count;
  }
  take({ count }: { count: number }): number {
    if (count > this.state.left) throw new Rejection(`Only ${this.state.left} left`);
    return this.state.left -= count;
  }
  left(): number {
    return this.state.left;
  }
}

export const Stocks = entity<Stock>("stock");
