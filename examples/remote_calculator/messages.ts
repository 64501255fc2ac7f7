/**
 * The messages that the calculator and its clients share, and their wire format.
 *
 * The schema is inline, so the example needs no tool and reads no file. A larger program would generate classes from
 * its `.proto` files with `protobufjs-cli`, and list those in the same table.
 *
 * @module
 */

import type { Message } from "@cinema/cinema";
import { type Protocol, protocol } from "@cinema/cinema/remote";
import protobuf from "protobufjs";

/** The reply to every operation. */
export interface Result {
  readonly value: number;
}

/** Adds `n`. */
export interface Add extends Message<Result> {
  readonly type: "add";
  readonly n: number;
}

/** Subtracts `n`. */
export interface Subtract extends Message<Result> {
  readonly type: "subtract";
  readonly n: number;
}

/** Divides by `n`. Division by zero is rejected. */
export interface Divide extends Message<Result> {
  readonly type: "divide";
  readonly n: number;
}

/** Asks for the value. */
export interface GetValue extends Message<Result> {
  readonly type: "getValue";
}

/** Resets the value to zero. It has no reply. */
export interface Clear extends Message {
  readonly type: "clear";
}

/** All messages of the calculator. */
export type CalculatorMessage = Add | Subtract | Divide | GetValue | Clear;

const { root } = protobuf.parse(`
  syntax = "proto3";
  package calc;
  message Operand { int32 n = 1; }
  message Nothing {}
  message Result { double value = 1; }
`);
const operand = root.lookupType("calc.Operand");
const nothing = root.lookupType("calc.Nothing");
const result = root.lookupType("calc.Result");

/** The wire name and the codecs of each message. */
export const CalculatorProtocol: Protocol<CalculatorMessage> = protocol<CalculatorMessage>({
  add: { name: "calc.Add", request: operand, reply: result },
  subtract: { name: "calc.Subtract", request: operand, reply: result },
  divide: { name: "calc.Divide", request: operand, reply: result },
  getValue: { name: "calc.GetValue", request: nothing, reply: result },
  clear: { name: "calc.Clear", request: nothing },
});
