# Alert rules for Prometheus. They expect a job named "wallets" with two replicas.

groups:
  - name: cinema
    rules:
      - alert: NoProcessUp # the other rules are silent then
        expr: absent(up{job="wallets"} == 1)
        for: 1m
      - alert: ChangesLost # the database has lost commits that it had confirmed
        expr: increase(cinema_durable_troubles_total{event="changes-lost"}[1h]) > 0
      - alert: StoreSilent # the database does not answer, or refuses this process
        expr: cinema_durable_silent_stores > 0
        for: 1m
      - alert: StoreUnwritable # its disk is full, or it is read-only
        expr: cinema_durable_unwritable_stores > 0
        for: 1m
      - alert: StoreBlocked
        expr: cinema_durable_blocked_stores > 0
        for: 2m
        annotations:
          summary: The database answers heartbeats, but other statements fail or wait, so jobs and calls stall.
          description: Look in pg_stat_activity for a session that locks a table of the store, such as a VACUUM FULL.
      - alert: CommitsKeepFailing # also while smaller ones succeed
        expr: increase(cinema_durable_troubles_total{event="not-stored"}[5m]) > 0
        for: 15m
      - alert: JobsKeepFailing # they are still retried, so JobsFailed does not see them
        expr: > # the long window bridges a restart, and the short one ends the alert soon after the repair
          max by (job, kind) (max_over_time(cinema_failing_workflow_seconds[20m])) > 900
          and max by (job, kind) (max_over_time(cinema_failing_workflow_seconds[5m])) > 0
      - alert: DeliveriesKeepFailing # the handler of a timer or a tell throws
        expr: max by (job, kind) (max_over_time(cinema_failing_delivery_seconds[3m])) > 600
        for: 5m
      - alert: ProjectionBehind # it is stuck, or new and still catching up
        expr: max by (job, projection) (max_over_time(cinema_projection_lag_seconds[3m])) > 600
        for: 5m
      - alert: KindUnserved # work waits for a kind that no process hosts
        expr: max by (job, kind) (max_over_time(cinema_unserved_kinds[3m])) > 0
        for: 10m
      - alert: JobsFailed
        expr: sum by (job, kind) (increase(cinema_ended_workflows_total{cause=~"failed|timeout"}[15m])) > 0
      - alert: StepsAborted # the log has the reason
        expr: increase(cinema_aborted_steps_total[15m]) > 0
      - alert: CallsRefused # an actor, the store or the CPU is overloaded
        expr: increase(cinema_durable_refused_calls_total[5m]) > 0
      - alert: StoreBehind
        expr: cinema_durable_waiting_turns + cinema_durable_recoveries + cinema_durable_waiting_calls > 1000
        for: 5m
      - alert: Backlog # a service that steps call is down, or maxSteps is too low
        expr: sum by (job, kind) (cinema_backlog_workflows) > 1000
        for: 15m
      - alert: QueueBehind
        expr: cinema_queue_oldest_age_seconds > 900
      - alert: WorkflowsHeld # often a bad deployment
        expr: sum by (job, kind) (cinema_held_workflows) > 0
        for: 5m
      - alert: EventLoopBusy # too little CPU, or work that belongs in a thread
        expr: cinema_event_loop_lag_max_seconds > 0.1
        for: 5m
      - alert: EventLoopBlocked # at 10 s, a replica loses its shards
        expr: cinema_event_loop_lag_max_seconds > 5
      - alert: ShardStuck # the log names the steps that keep it from moving
        expr: cinema_durable_stuck_shards > 0
        for: 1h
      - alert: ReplicaMissing
        expr: cinema_cluster_members{status="up"} < 2
        for: 1m
