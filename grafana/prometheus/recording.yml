# Recording rules for dashboards and alerts. Names are level:metric:operation; the level lists the remaining labels.
#
# Every server counts the events of the same log, so rules take the maximum of such counters, never their sum.
#
# After a restart, Prometheus repeats the last sample of every series for five minutes, even if its process is gone.
# Gauges are therefore read with `unless on (cluster, instance) up == 0`.
groups:
  - name: aulario-recording
    interval: 5s
    rules:
      # Servers that report the primary role; 0 if no server responds.
      - record: cluster:rsm_primaries:sum
        expr: |
          sum by (cluster) (rsm_role{role="primary"} unless on (cluster, instance) up == 0)
          or 0 * sum by (cluster) (up{job="aulario-server"})

      # Servers whose copy a commit needs, according to the primary. Absent if NATS holds the log.
      - record: cluster:rsm_in_sync:primary
        expr: |
          min by (cluster) (
            rsm_in_sync{job="aulario-server"} and on (cluster, instance) rsm_role{role="primary"} == 1
            unless on (cluster, instance) up == 0
          )

      # Servers other than the reserve, which should all be in sync.
      - record: cluster:rsm_regular_servers:count
        expr: |
          count by (cluster) (up{job="aulario-server"}) - max by (cluster) (rsm_has_reserve)
          or count by (cluster) (up{job="aulario-server"})

      # Backups that respond, lag by at most two seconds and, if NATS holds the log, reach it; 0 without a primary.
      - record: cluster:rsm_backups:following
        expr: |
          count by (cluster) (
            rsm_replication_lag_seconds <= 2 and on (cluster, instance) rsm_role{role="backup"} == 1
            unless on (cluster, instance) (up == 0 or rsm_engine_up == 0 or rsm_reserve_state{state="in_sync"} == 0)
          ) and on (cluster) cluster:rsm_primaries:sum > 0
          or 0 * cluster:rsm_primaries:sum

      # The same, but no more than the primary counts as in sync: a backup that is cut off does not know its lag.
      - record: cluster:rsm_backups:up_to_date
        expr: |
          cluster:rsm_in_sync:primary - 1 < cluster:rsm_backups:following or cluster:rsm_backups:following

      # How long the oldest batch has waited for its commit, on the server with the newest epoch.
      - record: cluster:rsm_commit_waiting_seconds:newest
        expr: |
          max by (cluster) (
            rsm_commit_waiting_seconds
            and on (cluster, instance) (rsm_epoch == on (cluster) group_left () max by (cluster) (rsm_epoch))
            unless on (cluster, instance) up == 0
          )

      # The end of each server's log. A server that does not respond keeps its last value while it is a target.
      - record: cluster_instance:rsm_head_seq:last
        expr: |
          max by (cluster, instance) (rsm_head_seq)
          or cluster_instance:rsm_head_seq:last and on (cluster, instance) up

      # Events that a server lacks, according to the other servers: one that is down or cut off cannot report its lag.
      # Servers are scraped at different times, so one that responds is compared with what was committed earlier.
      - record: cluster_instance:rsm_missed_events:estimate
        expr: |
          (
            max by (cluster) (cluster_instance:rsm_head_seq:last)
              - on (cluster) group_right () cluster_instance:rsm_head_seq:last and on (cluster, instance) up == 0
            or max by (cluster) (min_over_time(rsm_commit_seq[20s]))
              - on (cluster) group_right () cluster_instance:rsm_head_seq:last
          ) > 0

      # Unix time at which the estimate above appeared.
      - record: cluster_instance:rsm_missed_since_seconds:estimate
        expr: |
          cluster_instance:rsm_missed_since_seconds:estimate and cluster_instance:rsm_missed_events:estimate
          or 0 * cluster_instance:rsm_missed_events:estimate + time()

      # Each backup's lag in events: its own report or the estimate, whichever is greater.
      - record: cluster_instance:rsm_replication_lag_events:max
        expr: |
          max by (cluster, instance) (
            rsm_replication_lag_events and on (cluster, instance) rsm_role{role="backup"} == 1
              unless on (cluster, instance) up == 0
            or cluster_instance:rsm_missed_events:estimate
          )

      # The same in seconds.
      - record: cluster_instance:rsm_replication_lag_seconds:max
        expr: |
          max by (cluster, instance) (
            rsm_replication_lag_seconds and on (cluster, instance) rsm_role{role="backup"} == 1
              unless on (cluster, instance) up == 0
            or time() - cluster_instance:rsm_missed_since_seconds:estimate
          )

      # Messages in each store of a messenger. A store that does not respond keeps its last value while it is a target.
      - record: cluster_instance:chat_messages:last
        expr: |
          max by (cluster, instance) (chat_messages)
          or cluster_instance:chat_messages:last and on (cluster, instance) up

      # Each faculty: 1 if it responds, and 0 if it no longer does. One that has never responded is absent, because
      # commands and web interfaces work without it.
      - record: cluster_instance:faculty_up:seen
        expr: |
          up{job="aulario-faculty"} == 1
          or up{job="aulario-faculty"} and (cluster_instance:faculty_up:seen or cluster_instance:faculty_up:seen15d)

      # Each web interface: 1 if it is ready, 0 if not, and -1 if it no longer responds. One that has never responded
      # is absent, because a cluster need not run any.
      - record: cluster_instance:aulario_web_ready:seen
        expr: |
          max by (cluster, instance) (aulario_web_ready unless on (cluster, instance) up == 0)
          or max by (cluster, instance) (up{job="aulario-web"} == 0) - 1
            and on (cluster, instance) cluster_instance:aulario_web_ready:seen

      # 99th percentile of the time of one durable log write.
      - record: cluster_instance:rsm_fsync_seconds:p99_5m
        expr: |
          histogram_quantile(0.99, sum by (cluster, instance, le) (rate(rsm_fsync_seconds_bucket[5m])))

      # Mean duration of each phase of the failovers in the last ten minutes.
      - record: cluster_phase:rsm_failover_seconds:mean10m
        expr: |
          sum by (cluster, phase) (increase(rsm_failover_seconds_sum[10m]))
          / sum by (cluster, phase) (increase(rsm_failover_seconds_count[10m]))

      # 99th percentile of the latency of each leg, measured at the faculties and web interfaces.
      - record: cluster_leg_pattern:aulario_request_seconds:p99_5m
        expr: |
          histogram_quantile(
            0.99,
            sum by (cluster, leg, pattern, le) (rate(aulario_request_seconds_bucket{job=~"aulario-(faculty|web)"}[5m]))
          )

      # Share of requests slower than the objective of 0.5 s, which must be a bucket bound (LEG_BOUNDS_US).
      - record: cluster:aulario_slow:ratio_5m
        expr: |
          1 - sum by (cluster) (rate(aulario_request_seconds_bucket{leg="program", le="0.5"}[5m]))
          / sum by (cluster) (rate(aulario_request_seconds_count{leg="program"}[5m]))

      # The same share over an hour.
      - record: cluster:aulario_slow:ratio_1h
        expr: |
          1 - sum by (cluster) (rate(aulario_request_seconds_bucket{leg="program", le="0.5"}[1h]))
          / sum by (cluster) (rate(aulario_request_seconds_count{leg="program"}[1h]))

      # Results returned to programs, pages and commands, per second.
      - record: cluster_status_pattern:aulario_results:rate1m
        expr: |
          sum by (cluster, status, pattern) (
            rate(aulario_results_total{job=~"aulario-(faculty|web)"}[1m]) or rate(aulario_direct_results_total[1m])
          )

      # Requests that servers refused with BUSY, per second.
      - record: cluster:aulario_busy:rate1m
        expr: |
          sum by (cluster) (rate(aulario_refusals_total{code="BUSY", job="aulario-server"}[1m]))

      # Holds that expired in the last five minutes. alerts.yml explains how events are counted.
      - record: cluster:aulario_holds_expired:increase5m
        expr: |
          max by (cluster) (
            aulario_holds_expired_total - aulario_holds_expired_total offset 5m
              and on (cluster, instance) process_start_time_seconds == process_start_time_seconds offset 5m
            or aulario_holds_expired_total
              and on (cluster, instance) process_start_time_seconds > time() - 360
              unless resets(aulario_holds_expired_total[5m]) > 0
            or round(increase(aulario_holds_expired_total[5m]))
          )

      # The counters of which dashboards show every increment: results and failed HTTP writes by `status`, and
      # switchovers by `kind`. The label `started` gives a restarted process new series, so that none ever resets.
      - record: process_kind_status:aulario_outcomes:total
        expr: |
          sum by (cluster, instance, kind, status) (
            (
              aulario_results_total{job=~"aulario-(faculty|web)"}
              or aulario_direct_results_total
              or aulario_http_response_seconds_count{status="5xx", method!~"GET|HEAD"}
              or label_replace(0 * aulario_web_ready, "status", "5xx", "", "")
              or rsm_failovers_total{kind="switchover"}
            )
            # A series that the last scrape lacked is left from an earlier process, if Prometheus restarted too.
            unless (
              timestamp(aulario_results_total)
              or timestamp(aulario_direct_results_total)
              or timestamp(aulario_http_response_seconds_count{status="5xx"})
            ) < on (cluster, instance) group_left () max by (cluster, instance) (timestamp(up{job=~"aulario-.+"}))
          )
          * on (cluster, instance) group_left (started)
            count_values by (cluster, instance) (
              "started", max by (cluster, instance) (process_start_time_seconds{job=~"aulario-.+"})
            )

      # Their increments since the previous evaluation (`offset 1ms`); add them up with sum_over_time(). A new series
      # counts from zero, unless its process ran unobserved for 15 minutes: its count may then be old, or known already.
      - record: cluster_kind_status:aulario_outcomes:new
        expr: |
          sum by (cluster, kind, status) (
            clamp_min(
              process_kind_status:aulario_outcomes:total
                - last_over_time(process_kind_status:aulario_outcomes:total[15m] offset 1ms),
              0
            )
            or process_kind_status:aulario_outcomes:total and on (cluster, instance) (
              process_kind_status:aulario_outcomes:total offset 1ms
              or process_start_time_seconds{job=~"aulario-.+"} > time() - 900
            )
          )

      # The epoch of each responding server that reports the primary role.
      - record: cluster_instance:rsm_epoch:primary
        expr: |
          max by (cluster, instance) (
            rsm_epoch and on (cluster, instance) rsm_role{role="primary"} == 1
            unless on (cluster, instance) up == 0
          )

      # Rooms by state, according to the primary with the newest epoch. A replaced primary that was frozen or cut off
      # still reports its role and its old counts.
      - record: cluster:aulario_rooms:primary
        expr: |
          max by (cluster, term, kind, state) (
            aulario_rooms and on (cluster, instance) topk by (cluster) (1, cluster_instance:rsm_epoch:primary)
          )

  # Web interfaces are scraped at different times. Rules that ran only once per scrape interval could miss the moment at
  # which all their samples show an outage.
  - name: aulario-outages
    interval: 2s
    rules:
      # Unix time at which any web interface was last known to be current. The rule keeps its previous value while an
      # interface is a target, because a stopped one reports nothing, and a restarted one knows only the time of the
      # last event, which may be days ago. Without a previous value it starts at the present, because a healthy
      # interface may not have been scraped yet.
      - record: cluster:aulario_web_confirmed_timestamp_seconds:max
        expr: |
          max by (cluster) (
            timestamp(aulario_web_unconfirmed_seconds) - clamp_min(aulario_web_unconfirmed_seconds, 0)
            or last_over_time(cluster:aulario_web_confirmed_timestamp_seconds:max[5m])
            or max by (cluster) (timestamp(aulario_web_unconfirmed_seconds))
          )
          and on (cluster) (aulario_web_unconfirmed_seconds or up{job="aulario-web"})

      # How long no web interface has been current, as of their last scrapes. Idle interfaces ask the primary every two
      # seconds, so less than three count as 0.
      - record: cluster:aulario_web_outage_seconds:current
        expr: |
          (
            min by (cluster) (
              (
                timestamp(aulario_web_unconfirmed_seconds)
                  - on (cluster) group_left () cluster:aulario_web_confirmed_timestamp_seconds:max
                # An interface's own value is lower if its scrape was stored after the rule above had run.
                < aulario_web_unconfirmed_seconds or aulario_web_unconfirmed_seconds
              ) unless on (cluster, instance) up == 0
            )
            # No interface reports, because each one is stopped, unreachable or still reading the log.
            or min by (cluster) (timestamp(up{job="aulario-web"})) - cluster:aulario_web_confirmed_timestamp_seconds:max
              unless on (cluster) (aulario_web_ready == 1 unless on (cluster, instance) up == 0)
          ) >= 3 and cluster:aulario_web_confirmed_timestamp_seconds:max
          or 0 * cluster:aulario_web_confirmed_timestamp_seconds:max

  # Reading 15 days of samples at every scrape would be too slow.
  - name: aulario-history
    interval: 1m
    rules:
      # Faculties that have responded before. Unlike the rule that uses it, this outlasts an outage of Prometheus.
      - record: cluster_instance:faculty_up:seen15d
        expr: |
          cluster_instance:faculty_up:seen or last_over_time(cluster_instance:faculty_up:seen15d[15d])
