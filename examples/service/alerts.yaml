# Alert rules for Prometheus. They expect a job named "wallets" with two replicas.

groups:
  - name: cinema
    rules:
      - alert: NoProcessUp
        expr: absent(up{job="wallets"} == 1)
        for: 1m
        annotations:
          summary: Prometheus reaches no process of the service, so all other alerts are silent.
          description: Check that the processes run, and that the scrape has the observer's token.
      - alert: ChangesLost
        expr: increase(cinema_durable_troubles_total{event="changes-lost"}[1h]) > 0
        annotations:
          summary: The database has lost commits that it had confirmed.
          description: Find the failover or the restore in the database's log, and reconcile the changes since then.
      - alert: StoreSilent
        expr: cinema_durable_silent_stores > 0
        for: 1m
        annotations:
          summary: The database does not answer, or refuses this process.
          description: Read the error of entities.store-silent in the log, and check the database and its password.
      - alert: StoreUnwritable
        expr: cinema_durable_unwritable_stores > 0
        for: 1m
        annotations:
          summary: The database's disk is full, or it is read-only.
          description: Free disk space, or point the service at the primary.
      - alert: StoreBlocked
        expr: cinema_durable_blocked_stores > 0
        for: 2m
        annotations:
          summary: The database answers heartbeats, but other statements fail or wait, so jobs and calls stall.
          description: Look in pg_stat_activity for a session that locks a table of the store, such as a VACUUM FULL.
      - alert: CommitsKeepFailing
        expr: increase(cinema_durable_troubles_total{event="not-stored"}[5m]) > 0
        for: 15m
        annotations:
          summary: Some changes have failed to be stored for 15 minutes, even if smaller ones succeed.
          description: Read the error under "Past errors" in the observer of that process.
      - alert: JobsKeepFailing
        expr: > # the long window bridges a restart, and the short one ends the alert soon after the repair
          max by (job, kind) (max_over_time(cinema_failing_workflow_seconds[20m])) > 900
          and max by (job, kind) (max_over_time(cinema_failing_workflow_seconds[5m])) > 0
        annotations:
          summary: Steps of {{ $labels.kind }} have been failing for 15 minutes, and are still retried.
          description: Open the observer's troubles, and read the error of the failing step.
      - alert: DeliveriesKeepFailing
        expr: max by (job, kind) (max_over_time(cinema_failing_delivery_seconds[3m])) > 600
        for: 5m
        annotations:
          summary: The handler of a timer or a tell of {{ $labels.kind }} keeps throwing.
          description: Open the observer's troubles, and fix the handler. A dropped message is lost for good.
      - alert: ProjectionBehind
        expr: max by (job, projection) (max_over_time(cinema_projection_lag_seconds[3m])) > 600
        for: 5m
        annotations:
          summary: The projection {{ $labels.projection }} is over ten minutes behind.
          description: Unless it is new and still catching up, read its error in the observer.
      - alert: KindUnserved
        expr: max by (job, kind) (max_over_time(cinema_unserved_kinds[3m])) > 0
        for: 10m
        annotations:
          summary: Work waits for {{ $labels.kind }}, which no process hosts.
          description: Start a worker that hosts the kind. Work that was sent to a mistyped name waits for that name.
      - alert: JobsFailed
        expr: sum by (job, kind) (increase(cinema_ended_workflows_total{cause=~"failed|timeout"}[15m])) > 0
        annotations:
          summary: Workflows of {{ $labels.kind }} have failed or timed out for good.
          description: >-
            Read their errors in the observer; refusals count too. A rerun repeats every step, so rerun only work that
            is still wanted, and that no client has repeated under another id.
      - alert: StepsAborted
        expr: increase(cinema_aborted_steps_total[15m]) > 0
        annotations:
          summary: Running steps were aborted, and will run again.
          description: Read the reason in steps-aborted in the log.
      - alert: CallsRefused
        expr: increase(cinema_durable_refused_calls_total[5m]) > 0
        annotations:
          summary: Calls are refused, because an actor, the store or the CPU is overloaded.
          description: Look in the observer for an actor with a full mailbox, and then at the load of the database.
      - alert: StoreBehind
        expr: cinema_durable_waiting_turns + cinema_durable_recoveries + cinema_durable_waiting_calls > 1000
        for: 5m
        annotations:
          summary: Over 1,000 turns, loads and calls wait for the store.
          description: Check the database's CPU, disk and latency.
      - alert: Backlog
        expr: sum by (job, kind) (cinema_backlog_workflows) > 1000
        for: 15m
        annotations:
          summary: Over 1,000 workflows of {{ $labels.kind }} wait to run a step.
          description: Check the services that its steps call. If they are well, raise maxSteps or add workers.
      - alert: QueueBehind
        expr: cinema_queue_oldest_age_seconds > 900
        annotations:
          summary: The oldest job of {{ $labels.kind }} has waited over 15 minutes in its queue.
          description: Check that the queue is not paused, and that no stuck jobs fill it. Then raise its limits.
      - alert: WorkflowsHeld
        expr: sum by (job, kind) (cinema_held_workflows) > 0
        for: 5m
        annotations:
          summary: Workflows of {{ $labels.kind }} are held, often by a bad deployment.
          description: >-
            Read the reason in the observer, and roll back or fix the code. If an undo was rejected, pause the
            workflow, do the undo by hand unless an attempt has got through, skip it, and resume.
      - alert: EventLoopBusy
        expr: cinema_event_loop_lag_max_seconds > 0.1
        for: 5m
        annotations:
          summary: The event loop has lagged by over 100 ms for five minutes.
          description: Give the process more CPU, or move computing work into a thread.
      - alert: EventLoopBlocked
        expr: cinema_event_loop_lag_max_seconds > 5
        annotations:
          summary: The event loop stood still for over 5 s. At 10 s, a replica loses its shards.
          description: If event-loop-blocked in the log names a step that computes, move that into a thread.
      - alert: ShardStuck
        expr: cinema_durable_stuck_shards > 0
        for: 1h
        annotations:
          summary: A shard has been unable to move for an hour.
          description: Find its steps in shard-stuck in the log. If they hang, set a timeout that no healthy run reaches.
      - alert: ReplicaMissing
        expr: cinema_cluster_members{status="up"} < 2
        for: 1m
        annotations:
          summary: Fewer replicas are up than expected.
          description: Check which process has ended, or cannot reach the others.
