/**
 * BullMQ in a fleet of workers. The argument is the port of a Redis.
 *
 * @module
 */

import process from "node:process";
import { Queue, Worker } from "bullmq";
import { playRole, role, work } from "../fleet_worker.ts";

const connection = { host: "127.0.0.1", port: Number(process.argv[2]) };
const queue = new Queue("fleet", { connection });
const options = { connection, concurrency: role.slots };
const worker = role.slots > 0 ? new Worker("fleet", ({ data }) => work(data), options) : undefined;
await playRole((job) => queue.add("work", job));
await worker?.close();
await queue.close();
