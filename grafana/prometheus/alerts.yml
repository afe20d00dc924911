# Alerts. Each has a section in docs/operate/troubleshooting.md and tests in alerts_test.yml. They need the rules in
# recording.yml. The external label aulario_source, the URL of your copy of the repository, completes each runbook_url.
#
# increase() extrapolates to fractions and misses events before a process's first scrape. Rules that count events
# therefore take the first of these that applies:
#   1. the difference between now and the start of the window, if the same process reported both;
#   2. the counter itself, if its process has just started and no reset is visible in the window;
#   3. the rounded increase(), across a restart or a gap in the scrapes.
groups:
  - name: aulario-alerts
    interval: 5s
    rules:
      - alert: NoPrimary
        expr: |
          cluster:rsm_primaries:sum == 0
        for: 10s
        labels:
          severity: critical
        annotations:
          summary: "Cluster {{ $labels.cluster }} has no primary"
          description: "Requests are not answered until a server becomes primary."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#noprimary"

      - alert: TwoPrimaries
        expr: |
          cluster:rsm_primaries:sum > 1
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "{{ $value }} servers of cluster {{ $labels.cluster }} report the primary role"
          description: "The one with the lower epoch is cut off and cannot commit. Equal epochs indicate a bug."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#twoprimaries"

      - alert: DigestMismatch
        expr: |
          sum by (cluster, instance) (rsm_digest_mismatch_total unless on (cluster, instance) up == 0) > 0
        for: 0s
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} received an acknowledgement for a different log"
          description: "Two logs of {{ $labels.cluster }} differ. Acknowledgements rejected so far: {{ $value }}."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#digestmismatch"

      - alert: StateMismatch
        expr: |
          max by (cluster) (rsm_state_diverged unless on (cluster, instance) up == 0) == 1
        for: 0s
        labels:
          severity: critical
        annotations:
          summary: "The servers of cluster {{ $labels.cluster }} computed different states from the same log"
          description: "They keep serving, but a failover may change the answers. `aulario status` shows the digests."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#statemismatch"

      - alert: BackupMissing
        expr: |
          cluster:rsm_in_sync:primary and (
            cluster:rsm_in_sync:primary - sum by (cluster) (rsm_reserve_state{state="in_sync"})
            or cluster:rsm_in_sync:primary
          ) < cluster:rsm_regular_servers:count unless on (cluster) cluster:rsm_primaries:sum == 0
          or sum by (cluster) (up{job="aulario-server"})
            and sum by (cluster) (up{job="aulario-server"} unless on (cluster, instance) rsm_reserve_state)
              < cluster:rsm_regular_servers:count
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Copies left in cluster {{ $labels.cluster }}: {{ $value }}"
          description: "A server is not in sync. Another failure may stop the service."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#backupmissing"

      - alert: NothingCommits
        expr: |
          cluster:rsm_commit_waiting_seconds:newest > 2 unless on (cluster) cluster:rsm_primaries:sum == 0
        for: 10s
        labels:
          severity: critical
        annotations:
          summary: "Cluster {{ $labels.cluster }} has committed nothing for {{ $value | humanizeDuration }}"
          description: "The primary is waiting for a missing copy: the witness is down too, or min_copies requires it."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#nothingcommits"

      - alert: LagHigh
        expr: |
          max by (cluster, instance) (
            rsm_replication_lag_seconds
            unless on (cluster, instance) (up == 0 or rsm_reserve_state{state="in_sync"} == 0)
          ) > 2
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is {{ $value | humanizeDuration }} behind its primary"
          description: "A backup of {{ $labels.cluster }} is not keeping up. It slows every commit until it is dropped."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#laghigh"

      - alert: ReserveLagging
        expr: |
          max by (cluster) (rsm_has_reserve) == 1
          unless on (cluster) (rsm_reserve_state{state!="lagging"} == 1 unless on (cluster, instance) up == 0)
          unless on (cluster) cluster:rsm_primaries:sum == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The reserve of cluster {{ $labels.cluster }} lags or does not respond"
          description: "If another server fails now, service stops until the reserve has caught up."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#reservelagging"

      - alert: ClockSkew
        expr: |
          max by (cluster, instance) (abs(rsm_clock_skew_seconds) unless on (cluster, instance) up == 0) > 5
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Log time differs from the clock of {{ $labels.instance }} by {{ $value | humanizeDuration }}"
          description: "A server of {{ $labels.cluster }} has or had a wrong clock. Events may get wrong timestamps."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#clockskew"

      - alert: ApplicationErrors
        expr: |
          sum by (cluster) (increase(rsm_application_failures_total[5m])) > 0
        for: 0s
        labels:
          severity: warning
        annotations:
          summary: "The application of cluster {{ $labels.cluster }} failed on a request or timer"
          description: "The servers keep running. The log of the affected process has the exception."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#applicationerrors"

      - alert: WitnessMissing
        expr: |
          up{job="aulario-witness"} == 0
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: "The witness of cluster {{ $labels.cluster }} does not respond"
          description: "Service continues, but failover is impossible: it stops if an in-sync server fails now."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#witnessmissing"

      - alert: NoFaculty
        expr: |
          sum by (cluster) (cluster_instance:faculty_up:seen) == 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "No faculty of cluster {{ $labels.cluster }} responds"
          description: "Programs cannot request rooms until their faculty runs again."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#nofaculty"

      - alert: FacultyMissing
        expr: |
          cluster_instance:faculty_up:seen == 0 and on (cluster) cluster_instance:faculty_up:seen == 1
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} of cluster {{ $labels.cluster }} does not respond"
          description: "Its programs cannot request rooms. Other faculties are not affected."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#facultymissing"

      # An interface that responds (0) cannot be ready while the servers do not serve, which other alerts report.
      - alert: NoWebInterface
        expr: |
          max by (cluster) (cluster_instance:aulario_web_ready:seen) < 0
          or max by (cluster) (cluster_instance:aulario_web_ready:seen) == 0
            unless on (cluster) (
              cluster:rsm_primaries:sum == 0
              or cluster:rsm_commit_waiting_seconds:newest > 2
              # The primary needs a server that is down.
              or cluster:rsm_in_sync:primary > sum by (cluster) (
                up{job="aulario-server"} unless on (cluster, instance) rsm_reserve_state{state="in_sync"} == 0
              )
            )
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "No web interface of cluster {{ $labels.cluster }} is ready"
          description: "Pages, the API and feeds are unavailable. `aulario status` names the process or link at fault."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#nowebinterface"

      - alert: WebInterfaceMissing
        expr: |
          cluster_instance:aulario_web_ready:seen < 1 and on (cluster) cluster_instance:aulario_web_ready:seen == 1
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} of cluster {{ $labels.cluster }} is down or not ready"
          description: "Another web interface serves its users."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#webinterfacemissing"

      # The job of these two alerts exists only with `aulario prometheus --probe`.
      - alert: PublicAddressDown
        expr: |
          max by (cluster, instance) (probe_success{job="aulario-probe"} unless on (cluster, instance) up == 0) == 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} of cluster {{ $labels.cluster }} is unavailable"
          description: "People cannot reach the pages or the API. Check the load balancer and its certificate."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#publicaddressdown"

      - alert: BlackboxExporterMissing
        expr: |
          max by (cluster) (up{job="aulario-probe"} == 0)
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The blackbox exporter of cluster {{ $labels.cluster }} does not respond"
          description: "The public address is not probed, so a failed load balancer would raise no alert."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#blackboxexportermissing"

      - alert: MailDelayed
        expr: |
          max by (cluster) (aulario_mail_oldest_unsent_seconds) > 1800
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Mail of cluster {{ $labels.cluster }} is delayed"
          description: "A notice has waited for more than 30 minutes. It is dropped once its meeting is over."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#maildelayed"

      - alert: JobFailing
        expr: |
          max by (cluster, instance, name) (rsm_job_failing) == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "The {{ $labels.name }} job of {{ $labels.instance }} is failing"
          description: "Run aulario status, which shows the error and the next step."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#jobfailing"

      - alert: BackupOutdated
        expr: |
          time() - max by (cluster) (rsm_job_last_success_timestamp_seconds{name="backup"} != 0) > 2 * 86400
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Cluster {{ $labels.cluster }} has no recent backup"
          description: "The last successful backup is more than two days old."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#backupoutdated"

      - alert: EngineMissing
        expr: |
          rsm_engine_up == 0 unless on (cluster, instance) up == 0
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot reach the engine that holds the log"
          description:
            "It can be neither primary nor backup. If no server of {{ $labels.cluster }} reaches it, nothing commits."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#enginemissing"

      - alert: FailoverSlow
        expr: |
          max by (cluster) (
            sum by (cluster, epoch) (max by (cluster, epoch, phase) (max_over_time(rsm_recent_failover_seconds[10m])))
            and on (cluster, epoch) max_over_time(rsm_recent_failover_timestamp_seconds[10m]) > time() - 600
          ) > 3
          # Older servers export only a histogram.
          or sum by (cluster) (cluster_phase:rsm_failover_seconds:mean10m{phase=~"detect|promote"}) > 3
        for: 0s
        labels:
          severity: warning
        annotations:
          summary: "A failover of cluster {{ $labels.cluster }} took {{ $value | humanizeDuration }}"
          description: "Measured from the old primary's exit or last beacon until the new primary could serve."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#failoverslow"

      - alert: FailoverFlapping
        expr: |
          count by (cluster) (
            max by (cluster, epoch) (max_over_time(rsm_recent_failover_timestamp_seconds[15m])) > time() - 900
          ) >= 3
          # Older servers export only a counter.
          or sum by (cluster) (round(increase(rsm_failovers_total{kind="failover"}[15m]))) >= 3
            unless on (cluster) max_over_time(rsm_recent_failover_timestamp_seconds[15m])
        for: 0s
        labels:
          severity: critical
        annotations:
          summary: "Cluster {{ $labels.cluster }} had {{ $value }} failovers in 15 minutes"
          description: "Primaries keep failing, and clients wait each time. Planned switchovers are not counted."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#failoverflapping"

      # On a quiet cluster, a single slow write is the 99th percentile.
      - alert: FsyncSlow
        expr: |
          cluster_instance:rsm_fsync_seconds:p99_5m > 0.1
          and on (cluster, instance) round(
            sum by (cluster, instance) (increase(rsm_fsync_seconds_bucket{le="+Inf"}[5m]))
            - sum by (cluster, instance) (increase(rsm_fsync_seconds_bucket{le="0.1"}[5m]))
          ) >= 3
          unless on (cluster, instance) up == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "The disk of {{ $labels.instance }} takes {{ $value | humanizeDuration }} for a write"
          description:
            "99th percentile of the last five minutes. A write longer than stall_ms makes a server seem dead."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#fsyncslow"

      - alert: LatencySLO
        expr: |
          cluster:aulario_slow:ratio_5m > 0.144 and cluster:aulario_slow:ratio_1h > 0.144
        for: 1m
        labels:
          severity: critical
        annotations:
          summary:
            "{{ $value | humanizePercentage }} of the requests of {{ $labels.cluster }} are slower than half a second"
          description: "At this rate, the monthly error budget of 1% is spent in about two days."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#latencyslo"

      - alert: Overloaded
        expr: |
          cluster:aulario_busy:rate1m > 10 unless on (cluster) cluster:rsm_primaries:sum == 0
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: "Cluster {{ $labels.cluster }} refuses {{ $value | humanize }} requests a second"
          description: "The servers' queues are full. Faculties retry; programs wait longer or receive UNAVAILABLE."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#overloaded"

      - alert: LimitReached
        expr: |
          sum by (cluster) (
            aulario_refusals_total{code="LIMIT_REACHED"}
              - aulario_refusals_total{code="LIMIT_REACHED"} offset 5m
              and on (cluster, instance) process_start_time_seconds == process_start_time_seconds offset 5m
            or aulario_refusals_total{code="LIMIT_REACHED"}
              and on (cluster, instance) process_start_time_seconds > time() - 360
              unless resets(aulario_refusals_total{code="LIMIT_REACHED"}[5m]) > 0
            or round(increase(aulario_refusals_total{code="LIMIT_REACHED"}[5m]))
          ) > 0
        for: 0s
        labels:
          severity: warning
        annotations:
          summary: "Cluster {{ $labels.cluster }} refused {{ $value }} requests because a quota is exhausted"
          description: "A program or faculty has reached a quota. Its requests are refused until an operator frees it."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#limitreached"

      # Two classes that want one room at the same hour are routine for a registrar. The next two alerts therefore fire
      # only while rooms are allocated for the whole week: a room that is allocated by the hour has the state "shared".
      - alert: LabsExhausted
        expr: |
          max by (cluster) (
            aulario_alerts_total{code="LABS_EXHAUSTED"} - aulario_alerts_total{code="LABS_EXHAUSTED"} offset 15m
              and on (cluster, instance) process_start_time_seconds == process_start_time_seconds offset 15m
            or aulario_alerts_total{code="LABS_EXHAUSTED"}
              and on (cluster, instance) process_start_time_seconds > time() - 960
              unless resets(aulario_alerts_total{code="LABS_EXHAUSTED"}[15m]) > 0
            or round(increase(aulario_alerts_total{code="LABS_EXHAUSTED"}[15m]))
          ) > 0
          and on (cluster) max_over_time(aulario_rooms{kind="lab", state=~"held|confirmed"}[15m]) > 0
        for: 0s
        labels:
          severity: warning
        annotations:
          summary: "A request in cluster {{ $labels.cluster }} found too few free labs"
          description: "Classrooms are lent as labs while they last; then requests are denied. The log names the term."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#labsexhausted"

      - alert: NotEnoughRooms
        expr: |
          max by (cluster) (
            aulario_alerts_total{code="NOT_ENOUGH_ROOMS"} - aulario_alerts_total{code="NOT_ENOUGH_ROOMS"} offset 15m
              and on (cluster, instance) process_start_time_seconds == process_start_time_seconds offset 15m
            or aulario_alerts_total{code="NOT_ENOUGH_ROOMS"}
              and on (cluster, instance) process_start_time_seconds > time() - 960
              unless resets(aulario_alerts_total{code="NOT_ENOUGH_ROOMS"}[15m]) > 0
            or round(increase(aulario_alerts_total{code="NOT_ENOUGH_ROOMS"}[15m]))
          ) > 0
          and on (cluster) max_over_time(aulario_rooms{state=~"held|confirmed"}[15m]) > 0
        for: 0s
        labels:
          severity: warning
        annotations:
          summary: "A request in cluster {{ $labels.cluster }} found too few suitable free rooms"
          description: "It was denied or only partly granted. The log names the term."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#notenoughrooms"

      - alert: ExpirySpike
        expr: |
          cluster:aulario_holds_expired:increase5m > 20
        for: 0s
        labels:
          severity: warning
        annotations:
          summary: "{{ $value }} holds of cluster {{ $labels.cluster }} expired within five minutes"
          description: "Faculties are not answering proposals in time. The rooms are free again."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#expiryspike"

      - alert: AuthRefusals
        expr: |
          sum by (cluster, instance, socket, reason) (
            rsm_auth_refused_total{reason!="left"} - rsm_auth_refused_total{reason!="left"} offset 5m
              and on (cluster, instance) process_start_time_seconds == process_start_time_seconds offset 5m
            or rsm_auth_refused_total{reason!="left"}
              and on (cluster, instance) process_start_time_seconds > time() - 360
              unless resets(rsm_auth_refused_total{reason!="left"}[5m]) > 0
            or round(increase(rsm_auth_refused_total{reason!="left"}[5m]))
          ) >= 3
        for: 0s
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} refused {{ $value }} peers on {{ $labels.socket }}: {{ $labels.reason }}"
          description: "A peer keeps connecting without a valid key, or with the key of another role."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#authrefusals"

      - alert: StaleEpochWrites
        expr: |
          sum by (cluster, instance) (rate(rsm_stale_epoch_total[1m])) > 0
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} keeps receiving messages from an old epoch"
          description: "A former primary can send but not receive, so it does not step down. Its messages are ignored."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#staleepochwrites"

      - alert: DiskFilling
        expr: |
          (
            rsm_disk_free_bytes / rsm_disk_bytes < 0.05
            or rsm_disk_free_bytes / rsm_disk_bytes < 0.3 and predict_linear(rsm_disk_free_bytes[6h], 86400) < 0
          ) unless on (cluster, instance) up == 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "The disk of {{ $labels.instance }} is almost full, or will be within a day"
          description: "{{ $value | humanizePercentage }} is free. A server whose disk is full stops acknowledging."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#diskfilling"

      - alert: NoLockService
        expr: |
          sum by (cluster) (up{job="aulario-lock"}) == 0
          or min by (cluster) (chat_lock_services unless on (cluster, instance) up == 0) == 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "The messenger {{ $labels.cluster }} has no lock service"
          description: "No messages can be sent until a lock service registers."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#nolockservice"

      - alert: StorageDown
        expr: |
          sum by (cluster) (up{job="aulario-store"}) < 2
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "The messenger {{ $labels.cluster }} has too few stores: {{ $value }}"
          description: "Sending and reading messages need two stores, and fail with NO_QUORUM."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#storagedown"

      - alert: StoreMissing
        expr: |
          sum by (cluster) (up{job="aulario-store"}) < count by (cluster) (up{job="aulario-store"})
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Stores left in the messenger {{ $labels.cluster }}: {{ $value }}"
          description: "New messages have fewer copies. With fewer than two stores, none can be sent."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#storemissing"

      - alert: ScreensMissEvents
        expr: |
          sum by (cluster) (
            chat_missed_total - chat_missed_total offset 5m
              and on (cluster, instance) process_start_time_seconds == process_start_time_seconds offset 5m
            or chat_missed_total
              and on (cluster, instance) process_start_time_seconds > time() - 360
              unless resets(chat_missed_total[5m]) > 0
            or round(increase(chat_missed_total[5m]))
          ) > 0
        for: 0s
        labels:
          severity: warning
        annotations:
          summary: "Clients of the messenger {{ $labels.cluster }} missed {{ $value }} events within five minutes"
          description:
            "They read too slowly. Missed events are not sent again; each client is notified of their number."
          runbook_url: "{{ $externalLabels.aulario_source }}docs/operate/troubleshooting.md#screensmissevents"
