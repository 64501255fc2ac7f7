/**
 * The metrics of topics, each with its names in Prometheus and in OpenTelemetry, as in `store_metrics.ts`.
 * @module
 */

import type { TopicCounts } from "../actor/spi.ts";

type Row = readonly [figure: keyof TopicCounts, prometheus: string, telemetry: string, unit: string, help: string];

/** The table of metrics. All but the first only grow. */
export const TOPIC_METRICS: readonly Row[] = [
  ["readers", "topic_readers", "topic.readers", "{reader}", "Open subscriptions to a topic"],
  ["published", "topic_published_total", "topic.published", "{item}", "Values that this process has published"],
  ["delivered", "topic_delivered_total", "topic.delivered", "{item}", "Values that its readers have received"],
  ["resets", "topic_resets_total", "topic.resets", "{reset}", "Resets of its readers, without the first of each"],
];
