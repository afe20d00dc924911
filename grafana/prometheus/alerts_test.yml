# Every alert firing and not firing: promtool test rules alerts_test.yml
rule_files:
  - recording.yml
  - alerts.yml
evaluation_interval: 15s
group_eval_order: [aulario-recording, aulario-alerts]
tests:
  - name: "NoPrimary: the primary is gone and nobody follows it"
    interval: 5s
    external_labels:
      aulario_source: https://git.example.edu/aulario/blob/main/
    input_series:
      - series: 'rsm_role{cluster="c", instance="server-a", job="aulario-server", node="a", role="primary"}'
        values: "1+0x5 0+0x20"
      - series: 'rsm_role{cluster="c", instance="server-b", job="aulario-server", node="b", role="primary"}'
        values: "0+0x25"
      - series: 'up{cluster="c", instance="server-a", job="aulario-server"}'
        values: "1+0x100"
      - series: 'up{cluster="c", instance="server-b", job="aulario-server"}'
        values: "1+0x100"
    alert_rule_test:
      - alertname: NoPrimary
        eval_time: 25s
        exp_alerts: []
      - alertname: NoPrimary
        eval_time: 1m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "critical"
            exp_annotations:
              description: "Requests are not answered until a server becomes primary."
              runbook_url: "https://git.example.edu/aulario/blob/main/docs/operate/troubleshooting.md#noprimary"
              summary: "Cluster c has no primary"
  - name: "NoPrimary: no server answers at all"
    interval: 5s
    input_series:
      - series: 'rsm_role{cluster="c", instance="server-a", job="aulario-server", node="a", role="primary"}'
        values: "1+0x5 stale"
      - series: 'rsm_role{cluster="c", instance="server-b", job="aulario-server", node="b", role="primary"}'
        values: "0+0x5 stale"
      - series: 'up{cluster="c", instance="server-a", job="aulario-server"}'
        values: "1+0x5 0+0x20"
      - series: 'up{cluster="c", instance="server-b", job="aulario-server"}'
        values: "1+0x5 0+0x20"
    alert_rule_test:
      - alertname: NoPrimary
        eval_time: 20s
        exp_alerts: []
      - alertname: NoPrimary
        eval_time: 1m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "critical"
            exp_annotations:
              description: "Requests are not answered until a server becomes primary."
              runbook_url: "docs/operate/troubleshooting.md#noprimary"
              summary: "Cluster c has no primary"
  - name: "NoPrimary: a failover between two scrapes is no alert"
    interval: 5s
    input_series:
      - series: 'rsm_role{cluster="c", instance="server-a", job="aulario-server", node="a", role="primary"}'
        values: "1+0x5 0+0x20"
      - series: 'rsm_role{cluster="c", instance="server-b", job="aulario-server", node="b", role="primary"}'
        values: "0+0x6 1+0x20"
      - series: 'up{cluster="c", instance="server-a", job="aulario-server"}'
        values: "1+0x100"
      - series: 'up{cluster="c", instance="server-b", job="aulario-server"}'
        values: "1+0x100"
    alert_rule_test:
      - alertname: NoPrimary
        eval_time: 30s
        exp_alerts: []
      - alertname: NoPrimary
        eval_time: 1m
        exp_alerts: []
  - name: "TwoPrimaries: a deposed primary does not learn of it"
    interval: 5s
    input_series:
      - series: 'rsm_role{cluster="c", instance="server-a", job="aulario-server", node="a", role="primary"}'
        values: "1+0x30"
      - series: 'rsm_role{cluster="c", instance="server-b", job="aulario-server", node="b", role="primary"}'
        values: "0+0x5 1+0x25"
      - series: 'up{cluster="c", instance="server-a", job="aulario-server"}'
        values: "1+0x100"
      - series: 'up{cluster="c", instance="server-b", job="aulario-server"}'
        values: "1+0x100"
    alert_rule_test:
      - alertname: TwoPrimaries
        eval_time: 25s
        exp_alerts: []
      - alertname: TwoPrimaries
        eval_time: 1m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "critical"
            exp_annotations:
              description: "The one with the lower epoch is cut off and cannot commit. Equal epochs indicate a bug."
              runbook_url: "docs/operate/troubleshooting.md#twoprimaries"
              summary: "2 servers of cluster c report the primary role"
  - name: "TwoPrimaries: one is right"
    interval: 5s
    input_series:
      - series: 'rsm_role{cluster="c", instance="server-a", job="aulario-server", node="a", role="primary"}'
        values: "1+0x30"
      - series: 'rsm_role{cluster="c", instance="server-b", job="aulario-server", node="b", role="primary"}'
        values: "0+0x30"
      - series: 'up{cluster="c", instance="server-a", job="aulario-server"}'
        values: "1+0x100"
      - series: 'up{cluster="c", instance="server-b", job="aulario-server"}'
        values: "1+0x100"
    alert_rule_test:
      - alertname: TwoPrimaries
        eval_time: 1m
        exp_alerts: []
  - name: "DigestMismatch: one acknowledgement of another history"
    interval: 5s
    input_series:
      - series: 'rsm_digest_mismatch_total{cluster="c", instance="server-a", job="aulario-server"}'
        values: "0+0x5 1+0x20"
      - series: 'rsm_digest_mismatch_total{cluster="c", instance="server-b", job="aulario-server"}'
        values: "0+0x25"
    alert_rule_test:
      - alertname: DigestMismatch
        eval_time: 20s
        exp_alerts: []
      - alertname: DigestMismatch
        eval_time: 1m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              instance: "server-a"
              severity: "critical"
            exp_annotations:
              description: "Two logs of c differ. Acknowledgements rejected so far: 1."
              runbook_url: "docs/operate/troubleshooting.md#digestmismatch"
              summary: "server-a received an acknowledgement for a different log"
  - name: "BackupMissing: the primary goes on alone"
    interval: 15s
    input_series:
      - series: 'rsm_role{cluster="c", instance="server-a", job="aulario-server", node="a", role="primary"}'
        values: "1+0x20"
      - series: 'rsm_role{cluster="c", instance="server-b", job="aulario-server", node="b", role="primary"}'
        values: "0+0x20"
      - series: 'up{cluster="c", instance="server-a", job="aulario-server"}'
        values: "1+0x100"
      - series: 'up{cluster="c", instance="server-b", job="aulario-server"}'
        values: "1+0x100"
      - series: 'rsm_in_sync{cluster="c", instance="server-a", job="aulario-server"}'
        values: "2+0x4 1+0x16"
      - series: 'rsm_in_sync{cluster="c", instance="server-b", job="aulario-server"}'
        values: "2+0x20"
    alert_rule_test:
      - alertname: BackupMissing
        eval_time: 1m
        exp_alerts: []
      - alertname: BackupMissing
        eval_time: 3m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "critical"
            exp_annotations:
              description: "A server is not in sync. Another failure may stop the service."
              runbook_url: "docs/operate/troubleshooting.md#backupmissing"
              summary: "Copies left in cluster c: 1"
  - name: "BackupMissing: a backup that is counted in again within a minute"
    interval: 15s
    input_series:
      - series: 'rsm_role{cluster="c", instance="server-a", job="aulario-server", node="a", role="primary"}'
        values: "1+0x20"
      - series: 'rsm_role{cluster="c", instance="server-b", job="aulario-server", node="b", role="primary"}'
        values: "0+0x20"
      - series: 'up{cluster="c", instance="server-a", job="aulario-server"}'
        values: "1+0x100"
      - series: 'up{cluster="c", instance="server-b", job="aulario-server"}'
        values: "1+0x100"
      - series: 'rsm_in_sync{cluster="c", instance="server-a", job="aulario-server"}'
        values: "2+0x4 1+0x2 2+0x14"
      - series: 'rsm_in_sync{cluster="c", instance="server-b", job="aulario-server"}'
        values: "2+0x20"
    alert_rule_test:
      - alertname: BackupMissing
        eval_time: 90s
        exp_alerts: []
      - alertname: BackupMissing
        eval_time: 3m
        exp_alerts: []
  - name: "BackupMissing: the backup dies while nobody can say that the primary goes on alone"
    interval: 15s
    input_series:
      - series: 'rsm_role{cluster="c", instance="server-a", job="aulario-server", node="a", role="primary"}'
        values: "1+0x20"
      - series: 'rsm_in_sync{cluster="c", instance="server-a", job="aulario-server"}'
        values: "2+0x20"
      - series: 'up{cluster="c", instance="server-a", job="aulario-server"}'
        values: "1+0x20"
      - series: 'up{cluster="c", instance="server-b", job="aulario-server"}'
        values: "1+0x4 0+0x16"
    alert_rule_test:
      - alertname: BackupMissing
        eval_time: 1m
        exp_alerts: []
      - alertname: BackupMissing
        eval_time: 3m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "critical"
            exp_annotations:
              description: "A server is not in sync. Another failure may stop the service."
              runbook_url: "docs/operate/troubleshooting.md#backupmissing"
              summary: "Copies left in cluster c: 1"
  - name: "NothingCommits: the backup and the witness are gone"
    interval: 5s
    input_series:
      - series: 'rsm_commit_waiting_seconds{cluster="c", instance="server-a", job="aulario-server", node="a"}'
        values: "0+0x4 0+5x20"
      - series: 'rsm_epoch{cluster="c", instance="server-a", job="aulario-server", node="a"}'
        values: "7+0x30"
    alert_rule_test:
      - alertname: NothingCommits
        eval_time: 25s
        exp_alerts: []
      - alertname: NothingCommits
        eval_time: 1m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "critical"
            exp_annotations:
              description: "The primary is waiting for a missing copy: the witness is down too, or min_copies requires it."
              runbook_url: "docs/operate/troubleshooting.md#nothingcommits"
              summary: "Cluster c has committed nothing for 35s"
  - name: "NothingCommits: a deposed primary that cannot hear of it stops nobody"
    interval: 5s
    input_series:
      - series: 'rsm_commit_waiting_seconds{cluster="c", instance="server-a", job="aulario-server", node="a"}'
        values: "0+5x20"
      - series: 'rsm_epoch{cluster="c", instance="server-a", job="aulario-server", node="a"}'
        values: "7+0x20"
      - series: 'rsm_commit_waiting_seconds{cluster="c", instance="server-b", job="aulario-server", node="b"}'
        values: "0+0x20"
      - series: 'rsm_epoch{cluster="c", instance="server-b", job="aulario-server", node="b"}'
        values: "8+0x20"
    alert_rule_test:
      - alertname: NothingCommits
        eval_time: 1m
        exp_alerts: []
  - name: "LagHigh: a backup does not keep up"
    interval: 5s
    input_series:
      - series: 'rsm_replication_lag_seconds{cluster="c", instance="server-b", job="aulario-server"}'
        values: "0+0x5 3+5x20"
      - series: 'rsm_replication_lag_seconds{cluster="c", instance="server-a", job="aulario-server"}'
        values: "0+0x25"
    alert_rule_test:
      - alertname: LagHigh
        eval_time: 25s
        exp_alerts: []
      - alertname: LagHigh
        eval_time: 90s
        exp_alerts:
          - exp_labels:
              cluster: "c"
              instance: "server-b"
              severity: "warning"
            exp_annotations:
              description: "A backup of c is not keeping up. It slows every commit until it is dropped."
              runbook_url: "docs/operate/troubleshooting.md#laghigh"
              summary: "server-b is 1m 3s behind its primary"
  - name: "LagHigh: a moment's lag"
    interval: 5s
    input_series:
      - series: 'rsm_replication_lag_seconds{cluster="c", instance="server-b", job="aulario-server"}'
        values: "0+0x5 3 0+0x19"
    alert_rule_test:
      - alertname: LagHigh
        eval_time: 30s
        exp_alerts: []
      - alertname: LagHigh
        eval_time: 90s
        exp_alerts: []
  - name: "WitnessMissing: the witness is gone"
    interval: 5s
    input_series:
      - series: 'up{cluster="c", instance="witness", job="aulario-witness"}'
        values: "1+0x5 0+0x20"
    alert_rule_test:
      - alertname: WitnessMissing
        eval_time: 25s
        exp_alerts: []
      - alertname: WitnessMissing
        eval_time: 90s
        exp_alerts:
          - exp_labels:
              cluster: "c"
              instance: "witness"
              job: "aulario-witness"
              severity: "warning"
            exp_annotations:
              description: "Service continues, but failover is impossible: it stops if an in-sync server fails now."
              runbook_url: "docs/operate/troubleshooting.md#witnessmissing"
              summary: "The witness of cluster c does not respond"
  - name: "WitnessMissing: a restart of it"
    interval: 5s
    input_series:
      - series: 'up{cluster="c", instance="witness", job="aulario-witness"}'
        values: "1+0x5 0 0 1+0x20"
    alert_rule_test:
      - alertname: WitnessMissing
        eval_time: 30s
        exp_alerts: []
      - alertname: WitnessMissing
        eval_time: 90s
        exp_alerts: []
  - name: "WebInterfaceMissing and NoWebInterface: one stops, the other falls behind; a cluster that runs none is fine"
    interval: 15s
    input_series:
      - series: 'up{cluster="c", instance="web-a", job="aulario-web"}'
        values: "1+0x3 0+0x40 1+0x4"
      - series: 'aulario_web_ready{cluster="c", instance="web-a", job="aulario-web"}'
        values: "1+0x3 stale _x40 1+0x4"
      - series: 'up{cluster="c", instance="web-b", job="aulario-web"}'
        values: "1+0x50"
      - series: 'aulario_web_ready{cluster="c", instance="web-b", job="aulario-web"}'
        values: "1+0x35 0+0x8 1+0x4"
      - series: 'up{cluster="other", instance="web-a", job="aulario-web"}'
        values: "0+0x50"
    alert_rule_test:
      - alertname: WebInterfaceMissing
        eval_time: 75s
        exp_alerts: []
      - alertname: WebInterfaceMissing
        eval_time: 8m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              instance: "web-a"
              severity: "warning"
            exp_annotations:
              description: "Another web interface serves its users."
              runbook_url: "docs/operate/troubleshooting.md#webinterfacemissing"
              summary: "web-a of cluster c is down or not ready"
      - alertname: NoWebInterface
        eval_time: 8m
        exp_alerts: []
      - alertname: NoWebInterface
        eval_time: 10m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "critical"
            exp_annotations:
              description: "Pages, the API and feeds are unavailable. `aulario status` names the process or link at fault."
              runbook_url: "docs/operate/troubleshooting.md#nowebinterface"
              summary: "No web interface of cluster c is ready"
      - alertname: NoWebInterface
        eval_time: 12m
        exp_alerts: []
  - name: "NoWebInterface: too few copies, then no primary, are not the interface's fault, but its own stop is"
    interval: 15s
    input_series:
      - series: 'up{cluster="c", instance="web-a", job="aulario-web"}'
        values: "1+0x15 0+0x8"
      - series: 'aulario_web_ready{cluster="c", instance="web-a", job="aulario-web"}'
        values: "1 0+0x14 stale"
      - series: 'up{cluster="c", instance="server-a", job="aulario-server"}'
        values: "1+0x7 0+0x16"
      - series: 'rsm_role{cluster="c", instance="server-a", job="aulario-server", role="primary"}'
        values: "1+0x7 stale"
      - series: 'rsm_epoch{cluster="c", instance="server-a", job="aulario-server"}'
        values: "7+0x7 stale"
      - series: 'rsm_commit_waiting_seconds{cluster="c", instance="server-a", job="aulario-server"}'
        values: "0+15x7 stale"
    alert_rule_test:
      - alertname: NoWebInterface
        eval_time: 90s
        exp_alerts: []
      - alertname: NoWebInterface
        eval_time: 210s
        exp_alerts: []
      - alertname: NoWebInterface
        eval_time: 5m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "critical"
            exp_annotations:
              description: "Pages, the API and feeds are unavailable. `aulario status` names the process or link at fault."
              runbook_url: "docs/operate/troubleshooting.md#nowebinterface"
              summary: "No web interface of cluster c is ready"
  - name: "NoWebInterface: silent while the primary needs a dead backup, but not once it serves alone"
    interval: 15s
    input_series:
      - series: 'aulario_web_ready{cluster="c", instance="web-a", job="aulario-web"}'
        values: "1 0+0x15"
      - series: 'up{cluster="c", instance="server-a", job="aulario-server"}'
        values: "1+0x16"
      - series: 'up{cluster="c", instance="server-b", job="aulario-server"}'
        values: "1 0+0x15"
      - series: 'rsm_role{cluster="c", instance="server-a", job="aulario-server", role="primary"}'
        values: "1+0x16"
      - series: 'rsm_in_sync{cluster="c", instance="server-a", job="aulario-server"}'
        values: "2+0x8 1+0x7"
    alert_rule_test:
      - alertname: NoWebInterface
        eval_time: 2m
        exp_alerts: []
      - alertname: NoWebInterface
        eval_time: 3m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "critical"
            exp_annotations:
              description: "Pages, the API and feeds are unavailable. `aulario status` names the process or link at fault."
              runbook_url: "docs/operate/troubleshooting.md#nowebinterface"
              summary: "No web interface of cluster c is ready"
  - name: "PublicAddressDown: two probes fail, then an outage; other probes and a cluster without one are ignored"
    interval: 5s
    input_series:
      - series: 'probe_success{cluster="c", instance="https://rooms.example.edu/status", job="aulario-probe"}'
        values: "1+0x4 0 0 1+0x4 0+0x11 1+0x6"
      - series: 'up{cluster="c", instance="https://rooms.example.edu/status", job="aulario-probe"}'
        values: "1+0x30"
      - series: 'probe_success{instance="https://library.example.edu", job="blackbox"}'
        values: "0+0x30"
      - series: 'up{cluster="other", instance="web-a", job="aulario-web"}'
        values: "1+0x30"
    alert_rule_test:
      - alertname: PublicAddressDown
        eval_time: 30s
        exp_alerts: []
      - alertname: PublicAddressDown
        eval_time: 75s
        exp_alerts:
          - exp_labels:
              cluster: "c"
              instance: "https://rooms.example.edu/status"
              severity: "critical"
            exp_annotations:
              description: "People cannot reach the pages or the API. Check the load balancer and its certificate."
              runbook_url: "docs/operate/troubleshooting.md#publicaddressdown"
              summary: "https://rooms.example.edu/status of cluster c is unavailable"
      - alertname: PublicAddressDown
        eval_time: 2m
        exp_alerts: []
  - name: "BlackboxExporterMissing: the exporter stops, and its last result is not taken for an outage"
    interval: 15s
    input_series:
      - series: 'probe_success{cluster="c", instance="https://rooms.example.edu/status", job="aulario-probe"}'
        values: "1 1 1 0"
      - series: 'up{cluster="c", instance="https://rooms.example.edu/status", job="aulario-probe"}'
        values: "1+0x3 0+0x8"
      - series: 'up{instance="https://library.example.edu", job="blackbox"}'
        values: "0+0x12"
    alert_rule_test:
      - alertname: BlackboxExporterMissing
        eval_time: 90s
        exp_alerts: []
      - alertname: BlackboxExporterMissing
        eval_time: 2m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "warning"
            exp_annotations:
              description: "The public address is not probed, so a failed load balancer would raise no alert."
              runbook_url: "docs/operate/troubleshooting.md#blackboxexportermissing"
              summary: "The blackbox exporter of cluster c does not respond"
      - alertname: PublicAddressDown
        eval_time: 2m
        exp_alerts: []
  - name: "FacultyMissing and NoFaculty: one faculty stops, then the other, then both return"
    interval: 15s
    input_series:
      - series: 'up{cluster="c", instance="faculty-1", job="aulario-faculty"}'
        values: "1+0x3 0+0x11 1+0x4"
      - series: 'up{cluster="c", instance="faculty-2", job="aulario-faculty"}'
        values: "1+0x11 0+0x3 1+0x4"
      - series: 'up{cluster="other", instance="faculty-1", job="aulario-faculty"}'
        values: "1+0x20"
    alert_rule_test:
      - alertname: FacultyMissing
        eval_time: 75s
        exp_alerts: []
      - alertname: FacultyMissing
        eval_time: 2m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              instance: "faculty-1"
              job: "aulario-faculty"
              severity: "warning"
            exp_annotations:
              description: "Its programs cannot request rooms. Other faculties are not affected."
              runbook_url: "docs/operate/troubleshooting.md#facultymissing"
              summary: "faculty-1 of cluster c does not respond"
      - alertname: NoFaculty
        eval_time: 3m
        exp_alerts: []
      - alertname: NoFaculty
        eval_time: 210s
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "critical"
            exp_annotations:
              description: "Programs cannot request rooms until their faculty runs again."
              runbook_url: "docs/operate/troubleshooting.md#nofaculty"
              summary: "No faculty of cluster c responds"
      - alertname: FacultyMissing
        eval_time: 210s
        exp_alerts: []
      - alertname: NoFaculty
        eval_time: 4m
        exp_alerts: []
  - name: "NoFaculty and FacultyMissing: faculties that were never started"
    interval: 15s
    input_series:
      - series: 'up{cluster="c", instance="faculty-1", job="aulario-faculty"}'
        values: "0+0x7 1+0x8"
      - series: 'up{cluster="c", instance="faculty-2", job="aulario-faculty"}'
        values: "0+0x16"
    alert_rule_test:
      - alertname: NoFaculty
        eval_time: 90s
        exp_alerts: []
      - alertname: FacultyMissing
        eval_time: 4m
        exp_alerts: []
  - name: "NoFaculty: the faculty does not return after an outage of Prometheus"
    interval: 1m
    input_series:
      - series: 'up{cluster="c", instance="faculty-1", job="aulario-faculty"}'
        values: "1 1 1 _x20 0+0x4"
    alert_rule_test:
      - alertname: NoFaculty
        eval_time: 26m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "critical"
            exp_annotations:
              description: "Programs cannot request rooms until their faculty runs again."
              runbook_url: "docs/operate/troubleshooting.md#nofaculty"
              summary: "No faculty of cluster c responds"
  - name: "EngineMissing: a server without it"
    interval: 5s
    input_series:
      - series: 'rsm_engine_up{cluster="c", instance="server-a", job="aulario-server"}'
        values: "1+0x5 0+0x20"
    alert_rule_test:
      - alertname: EngineMissing
        eval_time: 25s
        exp_alerts: []
      - alertname: EngineMissing
        eval_time: 90s
        exp_alerts:
          - exp_labels:
              cluster: "c"
              instance: "server-a"
              job: "aulario-server"
              severity: "warning"
            exp_annotations:
              description: "It can be neither primary nor backup. If no server of c reaches it, nothing commits."
              runbook_url: "docs/operate/troubleshooting.md#enginemissing"
              summary: "server-a cannot reach the engine that holds the log"
  - name: "FailoverSlow: four seconds, on an older server"
    interval: 15s
    input_series:
      - series: 'rsm_failover_seconds_sum{cluster="c", instance="server-b", job="aulario-server", phase="detect"}'
        values: "0+0x4 3.5+0x20"
      - series: 'rsm_failover_seconds_count{cluster="c", instance="server-b", job="aulario-server", phase="detect"}'
        values: "0+0x4 1+0x20"
      - series: 'rsm_failover_seconds_sum{cluster="c", instance="server-b", job="aulario-server", phase="promote"}'
        values: "0+0x4 0.5+0x20"
      - series: 'rsm_failover_seconds_count{cluster="c", instance="server-b", job="aulario-server", phase="promote"}'
        values: "0+0x4 1+0x20"
      - series: 'rsm_failover_seconds_sum{cluster="c", instance="server-b", job="aulario-server", phase="first_reply"}'
        values: "0+0x4 9+0x20"
      - series: 'rsm_failover_seconds_count{cluster="c", instance="server-b", job="aulario-server", phase="first_reply"}'
        values: "0+0x4 1+0x20"
    alert_rule_test:
      - alertname: FailoverSlow
        eval_time: 1m
        exp_alerts: []
      - alertname: FailoverSlow
        eval_time: 3m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "warning"
            exp_annotations:
              description: "Measured from the old primary's exit or last beacon until the new primary could serve."
              runbook_url: "docs/operate/troubleshooting.md#failoverslow"
              summary: "A failover of cluster c took 4s"
  - name: "FailoverSlow: half a second, and a client that came late"
    interval: 15s
    input_series:
      - series: 'rsm_failover_seconds_sum{cluster="c", instance="server-b", job="aulario-server", phase="detect"}'
        values: "0+0x4 0.55+0x20"
      - series: 'rsm_failover_seconds_count{cluster="c", instance="server-b", job="aulario-server", phase="detect"}'
        values: "0+0x4 1+0x20"
      - series: 'rsm_failover_seconds_sum{cluster="c", instance="server-b", job="aulario-server", phase="promote"}'
        values: "0+0x4 0.02+0x20"
      - series: 'rsm_failover_seconds_count{cluster="c", instance="server-b", job="aulario-server", phase="promote"}'
        values: "0+0x4 1+0x20"
      - series: 'rsm_failover_seconds_sum{cluster="c", instance="server-b", job="aulario-server", phase="first_reply"}'
        values: "0+0x4 9+0x20"
      - series: 'rsm_failover_seconds_count{cluster="c", instance="server-b", job="aulario-server", phase="first_reply"}'
        values: "0+0x4 1+0x20"
    alert_rule_test:
      - alertname: FailoverSlow
        eval_time: 3m
        exp_alerts: []
  - name: "FailoverFlapping: three within a quarter of an hour, on older servers"
    interval: 1m
    input_series:
      - series: 'rsm_failovers_total{cluster="c", instance="server-a", job="aulario-server", kind="failover"}'
        values: "0+0x4 1+0x20"
      - series: 'rsm_failovers_total{cluster="c", instance="server-b", job="aulario-server", kind="failover"}'
        values: "0+0x2 1+0x4 2+0x20"
    alert_rule_test:
      - alertname: FailoverFlapping
        eval_time: 5m
        exp_alerts: []
      - alertname: FailoverFlapping
        eval_time: 10m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "critical"
            exp_annotations:
              description: "Primaries keep failing, and clients wait each time. Planned switchovers are not counted."
              runbook_url: "docs/operate/troubleshooting.md#failoverflapping"
              summary: "Cluster c had 3 failovers in 15 minutes"
  - name: "FailoverFlapping: one is no flapping"
    interval: 1m
    input_series:
      - series: 'rsm_failovers_total{cluster="c", instance="server-a", job="aulario-server", kind="failover"}'
        values: "0+0x4 1+0x20"
      - series: 'rsm_failovers_total{cluster="c", instance="server-b", job="aulario-server", kind="failover"}'
        values: "0+0x24"
    alert_rule_test:
      - alertname: FailoverFlapping
        eval_time: 10m
        exp_alerts: []
  - name: "FsyncSlow: a disk that needs a fifth of a second"
    interval: 30s
    input_series:
      - series: 'rsm_fsync_seconds_bucket{cluster="c", instance="server-b", job="aulario-server", le="0.1"}'
        values: "0+0x20"
      - series: 'rsm_fsync_seconds_bucket{cluster="c", instance="server-b", job="aulario-server", le="0.3"}'
        values: "0+30x20"
      - series: 'rsm_fsync_seconds_bucket{cluster="c", instance="server-b", job="aulario-server", le="+Inf"}'
        values: "0+30x20"
    alert_rule_test:
      - alertname: FsyncSlow
        eval_time: 1m
        exp_alerts: []
      - alertname: FsyncSlow
        eval_time: 8m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              instance: "server-b"
              severity: "warning"
            exp_annotations:
              description: "99th percentile of the last five minutes. A write longer than stall_ms makes a server seem dead."
              runbook_url: "docs/operate/troubleshooting.md#fsyncslow"
              summary: "The disk of server-b takes 298ms for a write"
  - name: "FsyncSlow: one slow write on a quiet cluster"
    interval: 30s
    input_series:
      - series: 'rsm_fsync_seconds_bucket{cluster="c", instance="server-b", job="aulario-server", le="0.1"}'
        values: "4+0x20"
      - series: 'rsm_fsync_seconds_bucket{cluster="c", instance="server-b", job="aulario-server", le="0.3"}'
        values: "4 5+0x19"
      - series: 'rsm_fsync_seconds_bucket{cluster="c", instance="server-b", job="aulario-server", le="+Inf"}'
        values: "4 5+0x19"
    alert_rule_test:
      - alertname: FsyncSlow
        eval_time: 3m
        exp_alerts: []
      - alertname: FsyncSlow
        eval_time: 4m30s
        exp_alerts: []
  - name: "FsyncSlow: a good disk"
    interval: 30s
    input_series:
      - series: 'rsm_fsync_seconds_bucket{cluster="c", instance="server-b", job="aulario-server", le="0.001"}'
        values: "0+30x20"
      - series: 'rsm_fsync_seconds_bucket{cluster="c", instance="server-b", job="aulario-server", le="0.1"}'
        values: "0+30x20"
      - series: 'rsm_fsync_seconds_bucket{cluster="c", instance="server-b", job="aulario-server", le="+Inf"}'
        values: "0+30x20"
    alert_rule_test:
      - alertname: FsyncSlow
        eval_time: 8m
        exp_alerts: []
  - name: "LatencySLO: a fifth of the requests is slow, for an hour"
    interval: 1m
    input_series:
      - series: 'aulario_request_seconds_bucket{cluster="c", instance="faculty-1", job="aulario-faculty", leg="program", le="0.5", pattern="async"}'
        values: "0+80x80"
      - series: 'aulario_request_seconds_count{cluster="c", instance="faculty-1", job="aulario-faculty", leg="program", pattern="async"}'
        values: "0+100x80"
    alert_rule_test:
      - alertname: LatencySLO
        eval_time: 70m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "critical"
            exp_annotations:
              description: "At this rate, the monthly error budget of 1% is spent in about two days."
              runbook_url: "docs/operate/troubleshooting.md#latencyslo"
              summary: "20% of the requests of c are slower than half a second"
  - name: "LatencySLO: a bad minute in a good hour"
    interval: 1m
    input_series:
      - series: 'aulario_request_seconds_bucket{cluster="c", instance="faculty-1", job="aulario-faculty", leg="program", le="0.5", pattern="async"}'
        values: "0+100x70 7020 7120+100x10"
      - series: 'aulario_request_seconds_count{cluster="c", instance="faculty-1", job="aulario-faculty", leg="program", pattern="async"}'
        values: "0+100x82"
    alert_rule_test:
      - alertname: LatencySLO
        eval_time: 72m
        exp_alerts: []
  - name: "Overloaded: twenty refusals a second"
    interval: 15s
    input_series:
      - series: 'aulario_refusals_total{cluster="c", instance="server-a", job="aulario-server", code="BUSY"}'
        values: "0+300x20"
      - series: 'aulario_refusals_total{cluster="c", instance="server-b", job="aulario-server", code="BUSY"}'
        values: "0+0x20"
    alert_rule_test:
      - alertname: Overloaded
        eval_time: 3m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "warning"
            exp_annotations:
              description: "The servers' queues are full. Faculties retry; programs wait longer or receive UNAVAILABLE."
              runbook_url: "docs/operate/troubleshooting.md#overloaded"
              summary: "Cluster c refuses 20 requests a second"
  - name: "Overloaded: a server that does not lead says so, and a faculty that is full"
    interval: 15s
    input_series:
      - series: 'aulario_refusals_total{cluster="c", instance="server-a", job="aulario-server", code="BUSY"}'
        values: "0+0x20"
      - series: 'aulario_refusals_total{cluster="c", instance="server-b", job="aulario-server", code="NOT_ACTIVE"}'
        values: "0+300x20"
      - series: 'aulario_refusals_total{cluster="c", instance="faculty-1", job="aulario-faculty", code="BUSY"}'
        values: "0+300x20"
    alert_rule_test:
      - alertname: Overloaded
        eval_time: 3m
        exp_alerts: []
  - name: "LimitReached: a program opens terms for nothing"
    interval: 15s
    input_series:
      - series: 'aulario_refusals_total{cluster="c", instance="server-a", job="aulario-server", code="LIMIT_REACHED"}'
        values: "0+0x4 0+15x60"
      - series: 'aulario_refusals_total{cluster="c", instance="server-b", job="aulario-server", code="LIMIT_REACHED"}'
        values: "0+0x64"
    alert_rule_test:
      - alertname: LimitReached
        eval_time: 12m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "warning"
            exp_annotations:
              description: "A program or faculty has reached a quota. Its requests are refused until an operator frees it."
              runbook_url: "docs/operate/troubleshooting.md#limitreached"
              summary: "Cluster c refused 300 requests because a quota is exhausted"
  - name: "LimitReached: a faculty registers no further programs, and the servers hear of none"
    interval: 15s
    input_series:
      - series: 'aulario_refusals_total{cluster="c", instance="server-a", job="aulario-server", code="LIMIT_REACHED"}'
        values: "0+0x64"
      - series: 'aulario_refusals_total{cluster="c", instance="faculty-1", job="aulario-faculty", code="LIMIT_REACHED"}'
        values: "0+0x4 0+15x60"
    alert_rule_test:
      - alertname: LimitReached
        eval_time: 1m
        exp_alerts: []
      - alertname: LimitReached
        eval_time: 12m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "warning"
            exp_annotations:
              description: "A program or faculty has reached a quota. Its requests are refused until an operator frees it."
              runbook_url: "docs/operate/troubleshooting.md#limitreached"
              summary: "Cluster c refused 300 requests because a quota is exhausted"
  - name: "LimitReached: what passes by itself is no matter of limits"
    interval: 15s
    input_series:
      - series: 'aulario_refusals_total{cluster="c", instance="server-a", job="aulario-server", code="LIMIT_REACHED"}'
        values: "7+0x64"
      - series: 'aulario_refusals_total{cluster="c", instance="server-a", job="aulario-server", code="BUSY"}'
        values: "0+15x64"
    alert_rule_test:
      - alertname: LimitReached
        eval_time: 12m
        exp_alerts: []
  - name: "LabsExhausted: a term ran out of labs"
    interval: 30s
    input_series:
      - series: 'aulario_rooms{cluster="c", instance="server-a", job="aulario-server", term="t", kind="lab", state="confirmed"}'
        values: "60+0x64"
      - series: 'aulario_alerts_total{cluster="c", instance="server-a", job="aulario-server", code="LABS_EXHAUSTED"}'
        values: "0+0x4 1+0x60"
      - series: 'aulario_alerts_total{cluster="c", instance="server-b", job="aulario-server", code="LABS_EXHAUSTED"}'
        values: "0+0x4 1+0x60"
    alert_rule_test:
      - alertname: LabsExhausted
        eval_time: 2m
        exp_alerts: []
      - alertname: LabsExhausted
        eval_time: 5m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "warning"
            exp_annotations:
              description: "Classrooms are lent as labs while they last; then requests are denied. The log names the term."
              runbook_url: "docs/operate/troubleshooting.md#labsexhausted"
              summary: "A request in cluster c found too few free labs"
      - alertname: LabsExhausted
        eval_time: 25m
        exp_alerts: []
  - name: "LabsExhausted: overload is another alert"
    interval: 30s
    input_series:
      - series: 'aulario_rooms{cluster="c", instance="server-a", job="aulario-server", term="t", kind="lab", state="confirmed"}'
        values: "60+0x20"
      - series: 'aulario_alerts_total{cluster="c", instance="server-a", job="aulario-server", code="LABS_EXHAUSTED"}'
        values: "0+0x20"
      - series: 'aulario_alerts_total{cluster="c", instance="server-a", job="aulario-server", code="OVERLOAD"}'
        values: "0+1x20"
    alert_rule_test:
      - alertname: LabsExhausted
        eval_time: 5m
        exp_alerts: []
  - name: "NotEnoughRooms: a term ran out of classrooms, but not of labs"
    interval: 30s
    input_series:
      - series: 'aulario_rooms{cluster="c", instance="server-a", job="aulario-server", term="t", kind="classroom", state="confirmed"}'
        values: "380+0x40"
      - series: 'aulario_rooms{cluster="c", instance="server-a", job="aulario-server", term="t", kind="lab", state="confirmed"}'
        values: "1+0x40"
      - series: 'aulario_alerts_total{cluster="c", instance="server-a", job="aulario-server", code="NOT_ENOUGH_ROOMS"}'
        values: "0+0x4 1+0x35"
    alert_rule_test:
      - alertname: NotEnoughRooms
        eval_time: 2m
        exp_alerts: []
      - alertname: NotEnoughRooms
        eval_time: 5m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "warning"
            exp_annotations:
              description: "It was denied or only partly granted. The log names the term."
              runbook_url: "docs/operate/troubleshooting.md#notenoughrooms"
              summary: "A request in cluster c found too few suitable free rooms"
      - alertname: LabsExhausted
        eval_time: 5m
        exp_alerts: []
      - alertname: NotEnoughRooms
        eval_time: 20m
        exp_alerts: []
  - name: "NotEnoughRooms, LabsExhausted: classes of a timetable clash"
    interval: 30s
    input_series:
      - series: 'aulario_rooms{cluster="c", instance="server-a", job="aulario-server", term="t", kind="classroom", state="shared"}'
        values: "2+0x10"
      - series: 'aulario_rooms{cluster="c", instance="server-a", job="aulario-server", term="t", kind="classroom", state="confirmed"}'
        values: "0+0x10"
      - series: 'aulario_rooms{cluster="c", instance="server-a", job="aulario-server", term="t", kind="lab", state="shared"}'
        values: "2+0x10"
      - series: 'aulario_rooms{cluster="c", instance="server-a", job="aulario-server", term="t", kind="lab", state="confirmed"}'
        values: "0+0x10"
      - series: 'aulario_alerts_total{cluster="c", instance="server-a", job="aulario-server", code="NOT_ENOUGH_ROOMS"}'
        values: "0+0x4 1+0x5"
      - series: 'aulario_alerts_total{cluster="c", instance="server-a", job="aulario-server", code="LABS_EXHAUSTED"}'
        values: "0+0x4 1+0x5"
    alert_rule_test:
      - alertname: NotEnoughRooms
        eval_time: 5m
        exp_alerts: []
      - alertname: LabsExhausted
        eval_time: 5m
        exp_alerts: []
  - name: "ExpirySpike: forty holds expire"
    interval: 30s
    input_series:
      - series: 'aulario_holds_expired_total{cluster="c", instance="server-a", job="aulario-server"}'
        values: "0+0x4 40+0x20"
      - series: 'aulario_holds_expired_total{cluster="c", instance="server-b", job="aulario-server"}'
        values: "0+0x4 40+0x20"
    alert_rule_test:
      - alertname: ExpirySpike
        eval_time: 2m
        exp_alerts: []
      - alertname: ExpirySpike
        eval_time: 4m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "warning"
            exp_annotations:
              description: "Faculties are not answering proposals in time. The rooms are free again."
              runbook_url: "docs/operate/troubleshooting.md#expiryspike"
              summary: "40 holds of cluster c expired within five minutes"
  - name: "ExpirySpike: both servers count the same dozen"
    interval: 30s
    input_series:
      - series: 'aulario_holds_expired_total{cluster="c", instance="server-a", job="aulario-server"}'
        values: "0+0x4 12+0x20"
      - series: 'aulario_holds_expired_total{cluster="c", instance="server-b", job="aulario-server"}'
        values: "0+0x4 12+0x20"
    alert_rule_test:
      - alertname: ExpirySpike
        eval_time: 4m
        exp_alerts: []
  - name: "AuthRefusals: an unknown client keeps trying"
    interval: 15s
    input_series:
      - series: 'rsm_auth_refused_total{cluster="c", instance="server-a", job="aulario-server", reason="unknown_key", socket="requests"}'
        values: "0+0x4 1+1x20"
      - series: 'rsm_auth_refused_total{cluster="c", instance="server-a", job="aulario-server", reason="unknown_key", socket="repair"}'
        values: "0+0x24"
    alert_rule_test:
      - alertname: AuthRefusals
        eval_time: 1m
        exp_alerts: []
      - alertname: AuthRefusals
        eval_time: 3m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              instance: "server-a"
              reason: "unknown_key"
              severity: "warning"
              socket: "requests"
            exp_annotations:
              description: "A peer keeps connecting without a valid key, or with the key of another role."
              runbook_url: "docs/operate/troubleshooting.md#authrefusals"
              summary: "server-a refused 8 peers on requests: unknown_key"
  - name: "AuthRefusals: a probe of the port that says nothing"
    interval: 15s
    input_series:
      - series: 'rsm_auth_refused_total{cluster="c", instance="server-a", job="aulario-server", reason="left", socket="requests"}'
        values: "0+1x24"
    alert_rule_test:
      - alertname: AuthRefusals
        eval_time: 3m
        exp_alerts: []
  - name: "AuthRefusals: one wrong attempt"
    interval: 15s
    input_series:
      - series: 'rsm_auth_refused_total{cluster="c", instance="server-a", job="aulario-server", reason="unknown_key", socket="requests"}'
        values: "0+0x4 1+0x20"
    alert_rule_test:
      - alertname: AuthRefusals
        eval_time: 3m
        exp_alerts: []
  - name: "StaleEpochWrites: a deposed primary goes on"
    interval: 15s
    input_series:
      - series: 'rsm_stale_epoch_total{cluster="c", instance="server-b", job="aulario-server"}'
        values: "0+10x40"
    alert_rule_test:
      - alertname: StaleEpochWrites
        eval_time: 1m
        exp_alerts: []
      - alertname: StaleEpochWrites
        eval_time: 6m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              instance: "server-b"
              severity: "warning"
            exp_annotations:
              description: "A former primary can send but not receive, so it does not step down. Its messages are ignored."
              runbook_url: "docs/operate/troubleshooting.md#staleepochwrites"
              summary: "server-b keeps receiving messages from an old epoch"
  - name: "StaleEpochWrites: what was under way when the role changed"
    interval: 15s
    input_series:
      - series: 'rsm_stale_epoch_total{cluster="c", instance="server-b", job="aulario-server"}'
        values: "0+0x4 12+0x40"
    alert_rule_test:
      - alertname: StaleEpochWrites
        eval_time: 2m
        exp_alerts: []
      - alertname: StaleEpochWrites
        eval_time: 6m
        exp_alerts: []
  - name: "DiskFilling: four in a hundred are free"
    interval: 1m
    input_series:
      - series: 'rsm_disk_free_bytes{cluster="c", instance="server-a", job="aulario-server"}'
        values: "4+0x20"
      - series: 'rsm_disk_bytes{cluster="c", instance="server-a", job="aulario-server"}'
        values: "100+0x20"
    alert_rule_test:
      - alertname: DiskFilling
        eval_time: 10m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              instance: "server-a"
              job: "aulario-server"
              severity: "critical"
            exp_annotations:
              description: "4% is free. A server whose disk is full stops acknowledging."
              runbook_url: "docs/operate/troubleshooting.md#diskfilling"
              summary: "The disk of server-a is almost full, or will be within a day"
  - name: "DiskFilling: a fifth is free, and gone tonight"
    interval: 1m
    input_series:
      - series: 'rsm_disk_free_bytes{cluster="c", instance="server-a", job="aulario-server"}'
        values: "20000-20x60"
      - series: 'rsm_disk_bytes{cluster="c", instance="server-a", job="aulario-server"}'
        values: "100000+0x60"
    alert_rule_test:
      - alertname: DiskFilling
        eval_time: 20m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              instance: "server-a"
              job: "aulario-server"
              severity: "critical"
            exp_annotations:
              description: "19.6% is free. A server whose disk is full stops acknowledging."
              runbook_url: "docs/operate/troubleshooting.md#diskfilling"
              summary: "The disk of server-a is almost full, or will be within a day"
  - name: "DiskFilling: a fifth is free, and stays"
    interval: 1m
    input_series:
      - series: 'rsm_disk_free_bytes{cluster="c", instance="server-a", job="aulario-server"}'
        values: "20000+0x60"
      - series: 'rsm_disk_bytes{cluster="c", instance="server-a", job="aulario-server"}'
        values: "100000+0x60"
    alert_rule_test:
      - alertname: DiskFilling
        eval_time: 20m
        exp_alerts: []
  - name: "NoLockService: neither of the two answers, and the binder is gone, too"
    interval: 5s
    input_series:
      - series: 'up{cluster="c", instance="lock-a", job="aulario-lock"}'
        values: "1+0x5 0+0x20"
      - series: 'up{cluster="c", instance="lock-b", job="aulario-lock"}'
        values: "0+0x25"
      - series: 'chat_lock_services{cluster="c", instance="binder", job="aulario-binder", node="binder"}'
        values: "1+0x5 stale"
    alert_rule_test:
      - alertname: NoLockService
        eval_time: 35s
        exp_alerts: []
      - alertname: NoLockService
        eval_time: 1m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "critical"
            exp_annotations:
              description: "No messages can be sent until a lock service registers."
              runbook_url: "docs/operate/troubleshooting.md#nolockservice"
              summary: "The messenger c has no lock service"
  - name: "NoLockService: one answers, and reaches nobody"
    interval: 5s
    input_series:
      - series: 'up{cluster="c", instance="lock-a", job="aulario-lock"}'
        values: "1+0x25"
      - series: 'up{cluster="c", instance="lock-b", job="aulario-lock"}'
        values: "0+0x25"
      - series: 'chat_lock_services{cluster="c", instance="binder", job="aulario-binder", node="binder"}'
        values: "1+0x5 0+0x20"
    alert_rule_test:
      - alertname: NoLockService
        eval_time: 1m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "critical"
            exp_annotations:
              description: "No messages can be sent until a lock service registers."
              runbook_url: "docs/operate/troubleshooting.md#nolockservice"
              summary: "The messenger c has no lock service"
  - name: "NoLockService: the other one takes its place"
    interval: 5s
    input_series:
      - series: 'up{cluster="c", instance="lock-a", job="aulario-lock"}'
        values: "1+0x5 0+0x20"
      - series: 'up{cluster="c", instance="lock-b", job="aulario-lock"}'
        values: "0+0x6 1+0x20"
      - series: 'chat_lock_services{cluster="c", instance="binder", job="aulario-binder", node="binder"}'
        values: "1+0x5 0 1+0x20"
    alert_rule_test:
      - alertname: NoLockService
        eval_time: 30s
        exp_alerts: []
      - alertname: NoLockService
        eval_time: 1m
        exp_alerts: []
  - name: "StorageDown and StoreMissing: one store after the other dies"
    interval: 5s
    input_series:
      - series: 'up{cluster="c", instance="store-1", job="aulario-store"}'
        values: "1+0x60"
      - series: 'up{cluster="c", instance="store-2", job="aulario-store"}'
        values: "1+0x20 0+0x20"
      - series: 'up{cluster="c", instance="store-3", job="aulario-store"}'
        values: "1+0x20 0+0x20"
      - series: 'up{cluster="c", instance="store-4", job="aulario-store"}'
        values: "1+0x20 0+0x20"
      - series: 'up{cluster="c", instance="store-5", job="aulario-store"}'
        values: "1+0x5 0+0x35"
    alert_rule_test:
      - alertname: StoreMissing
        eval_time: 1m
        exp_alerts: []
      - alertname: StoreMissing
        eval_time: 1m35s
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "warning"
            exp_annotations:
              description: "New messages have fewer copies. With fewer than two stores, none can be sent."
              runbook_url: "docs/operate/troubleshooting.md#storemissing"
              summary: "Stores left in the messenger c: 4"
      - alertname: StorageDown
        eval_time: 1m35s
        exp_alerts: []
      - alertname: StorageDown
        eval_time: 2m10s
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "critical"
            exp_annotations:
              description: "Sending and reading messages need two stores, and fail with NO_QUORUM."
              runbook_url: "docs/operate/troubleshooting.md#storagedown"
              summary: "The messenger c has too few stores: 1"
  - name: "StorageDown and StoreMissing: a store restarts"
    interval: 5s
    input_series:
      - series: 'up{cluster="c", instance="store-1", job="aulario-store"}'
        values: "1+0x60"
      - series: 'up{cluster="c", instance="store-2", job="aulario-store"}'
        values: "1+0x60"
      - series: 'up{cluster="c", instance="store-3", job="aulario-store"}'
        values: "1+0x60"
      - series: 'up{cluster="c", instance="store-4", job="aulario-store"}'
        values: "1+0x60"
      - series: 'up{cluster="c", instance="store-5", job="aulario-store"}'
        values: "1+0x5 0+0x5 1+0x50"
    alert_rule_test:
      - alertname: StoreMissing
        eval_time: 1m
        exp_alerts: []
      - alertname: StoreMissing
        eval_time: 2m
        exp_alerts: []
      - alertname: StorageDown
        eval_time: 2m
        exp_alerts: []
  - name: "ScreensMissEvents: a screen does not read"
    interval: 5s
    input_series:
      - series: 'chat_missed_total{cluster="c", instance="server-a", job="aulario-server"}'
        values: "0+0x20 12+0x100"
    alert_rule_test:
      - alertname: ScreensMissEvents
        eval_time: 1m
        exp_alerts: []
      - alertname: ScreensMissEvents
        eval_time: 2m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "warning"
            exp_annotations:
              description: "They read too slowly. Missed events are not sent again; each client is notified of their number."
              runbook_url: "docs/operate/troubleshooting.md#screensmissevents"
              summary: "Clients of the messenger c missed 12 events within five minutes"
  - name: "Prometheus restarts and the servers do not: their last samples have no staleness marker"
    interval: 5s
    input_series:
      - series: 'rsm_role{cluster="c", instance="server-a", job="aulario-server", role="primary"}'
        values: "1+0x1"
      - series: 'rsm_in_sync{cluster="c", instance="server-a", job="aulario-server"}'
        values: "2+0x1"
      - series: 'rsm_epoch{cluster="c", instance="server-a", job="aulario-server"}'
        values: "7+0x1"
      - series: 'rsm_commit_waiting_seconds{cluster="c", instance="server-a", job="aulario-server"}'
        values: "0 3"
      - series: 'rsm_replication_lag_seconds{cluster="c", instance="server-b", job="aulario-server"}'
        values: "0 3"
      - series: 'rsm_engine_up{cluster="c", instance="server-b", job="aulario-server"}'
        values: "1 0"
      - series: 'up{cluster="c", instance="server-a", job="aulario-server"}'
        values: "1 1 _ 0+0x30"
      - series: 'up{cluster="c", instance="server-b", job="aulario-server"}'
        values: "1 1 _ 0+0x30"
    alert_rule_test:
      - alertname: NoPrimary
        eval_time: 30s
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "critical"
            exp_annotations:
              description: "Requests are not answered until a server becomes primary."
              runbook_url: "docs/operate/troubleshooting.md#noprimary"
              summary: "Cluster c has no primary"
      - alertname: BackupMissing
        eval_time: 90s
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "critical"
            exp_annotations:
              description: "A server is not in sync. Another failure may stop the service."
              runbook_url: "docs/operate/troubleshooting.md#backupmissing"
              summary: "Copies left in cluster c: 0"
      - alertname: NothingCommits
        eval_time: 90s
        exp_alerts: []
      - alertname: LagHigh
        eval_time: 90s
        exp_alerts: []
      - alertname: EngineMissing
        eval_time: 90s
        exp_alerts: []
  - name: "StateMismatch: fires from the first sample until the states agree, also while one server restarts"
    interval: 1m
    input_series:
      - series: 'rsm_state_diverged{cluster="c", instance="server-a", job="aulario-server", node="a"}'
        values: "1+0x30 0+0x5"
      - series: 'rsm_state_mismatch_total{cluster="c", instance="server-a", job="aulario-server"}'
        values: "1+0x36"
      - series: 'rsm_state_diverged{cluster="c", instance="server-b", job="aulario-server", node="b"}'
        values: "1+0x10 stale 0+0x24"
    alert_rule_test:
      - alertname: StateMismatch
        eval_time: 10s
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "critical"
            exp_annotations:
              description: "They keep serving, but a failover may change the answers. `aulario status` shows the digests."
              runbook_url: "docs/operate/troubleshooting.md#statemismatch"
              summary: "The servers of cluster c computed different states from the same log"
      - alertname: StateMismatch
        eval_time: 30m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "critical"
            exp_annotations:
              description: "They keep serving, but a failover may change the answers. `aulario status` shows the digests."
              runbook_url: "docs/operate/troubleshooting.md#statemismatch"
              summary: "The servers of cluster c computed different states from the same log"
      - alertname: StateMismatch
        eval_time: 32m
        exp_alerts: []
  - name: "ReserveLagging: the reserve rests, and then lags"
    interval: 30s
    input_series:
      - series: 'rsm_role{cluster="c", instance="server-a", job="aulario-server", role="primary"}'
        values: "1+0x10"
      - series: 'rsm_in_sync{cluster="c", instance="server-a", job="aulario-server"}'
        values: "2+0x10"
      - series: 'rsm_has_reserve{cluster="c", instance="server-a", job="aulario-server"}'
        values: "1+0x10"
      - series: 'up{cluster="c", instance="server-a", job="aulario-server"}'
        values: "1+0x10"
      - series: 'up{cluster="c", instance="server-b", job="aulario-server"}'
        values: "1+0x10"
      - series: 'up{cluster="c", instance="server-c", job="aulario-server"}'
        values: "1+0x10"
      - series: 'rsm_reserve_state{cluster="c", instance="server-c", job="aulario-server", state="resting"}'
        values: "1+0x3 0+0x6"
      - series: 'rsm_reserve_state{cluster="c", instance="server-c", job="aulario-server", state="lagging"}'
        values: "0+0x3 1+0x6"
      - series: 'rsm_reserve_state{cluster="c", instance="server-c", job="aulario-server", state="in_sync"}'
        values: "0+0x10"
      - series: 'rsm_replication_lag_seconds{cluster="c", instance="server-c", job="aulario-server"}'
        values: "0+0x3 9+0x6"
    alert_rule_test:
      - alertname: ReserveLagging
        eval_time: 90s
        exp_alerts: []
      - alertname: BackupMissing
        eval_time: 90s
        exp_alerts: []
      - alertname: ReserveLagging
        eval_time: 4m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "warning"
            exp_annotations:
              description: "If another server fails now, service stops until the reserve has caught up."
              runbook_url: "docs/operate/troubleshooting.md#reservelagging"
              summary: "The reserve of cluster c lags or does not respond"
      - alertname: BackupMissing
        eval_time: 4m
        exp_alerts: []
      - alertname: LagHigh
        eval_time: 4m
        exp_alerts: []
  - name: "ReserveLagging: the reserve is down"
    interval: 30s
    input_series:
      - series: 'rsm_role{cluster="c", instance="server-a", job="aulario-server", role="primary"}'
        values: "1+0x10"
      - series: 'rsm_in_sync{cluster="c", instance="server-a", job="aulario-server"}'
        values: "2+0x10"
      - series: 'rsm_has_reserve{cluster="c", instance="server-a", job="aulario-server"}'
        values: "1+0x10"
      - series: 'up{cluster="c", instance="server-a", job="aulario-server"}'
        values: "1+0x10"
      - series: 'up{cluster="c", instance="server-b", job="aulario-server"}'
        values: "1+0x10"
      - series: 'up{cluster="c", instance="server-c", job="aulario-server"}'
        values: "1 0+0x9"
      - series: 'rsm_reserve_state{cluster="c", instance="server-c", job="aulario-server", state="resting"}'
        values: "1 stale"
      - series: 'rsm_reserve_state{cluster="c", instance="server-c", job="aulario-server", state="lagging"}'
        values: "0 stale"
      - series: 'rsm_reserve_state{cluster="c", instance="server-c", job="aulario-server", state="in_sync"}'
        values: "0 stale"
      - series: 'rsm_replication_lag_seconds{cluster="c", instance="server-c", job="aulario-server"}'
        values: "0 stale"
    alert_rule_test:
      - alertname: ReserveLagging
        eval_time: 4m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "warning"
            exp_annotations:
              description: "If another server fails now, service stops until the reserve has caught up."
              runbook_url: "docs/operate/troubleshooting.md#reservelagging"
              summary: "The reserve of cluster c lags or does not respond"
      - alertname: BackupMissing
        eval_time: 4m
        exp_alerts: []
  - name: "ReserveLagging: the reserve replaces a server that responds"
    interval: 30s
    input_series:
      - series: 'rsm_role{cluster="c", instance="server-a", job="aulario-server", role="primary"}'
        values: "1+0x10"
      - series: 'rsm_in_sync{cluster="c", instance="server-a", job="aulario-server"}'
        values: "2+0x10"
      - series: 'rsm_has_reserve{cluster="c", instance="server-a", job="aulario-server"}'
        values: "1+0x10"
      - series: 'up{cluster="c", instance="server-a", job="aulario-server"}'
        values: "1+0x10"
      - series: 'up{cluster="c", instance="server-b", job="aulario-server"}'
        values: "1+0x10"
      - series: 'up{cluster="c", instance="server-c", job="aulario-server"}'
        values: "1+0x10"
      - series: 'rsm_reserve_state{cluster="c", instance="server-c", job="aulario-server", state="resting"}'
        values: "0+0x10"
      - series: 'rsm_reserve_state{cluster="c", instance="server-c", job="aulario-server", state="lagging"}'
        values: "0+0x10"
      - series: 'rsm_reserve_state{cluster="c", instance="server-c", job="aulario-server", state="in_sync"}'
        values: "1+0x10"
      - series: 'rsm_replication_lag_seconds{cluster="c", instance="server-c", job="aulario-server"}'
        values: "0+0x10"
    alert_rule_test:
      - alertname: ReserveLagging
        eval_time: 4m
        exp_alerts: []
      - alertname: BackupMissing
        eval_time: 4m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "critical"
            exp_annotations:
              description: "A server is not in sync. Another failure may stop the service."
              runbook_url: "docs/operate/troubleshooting.md#backupmissing"
              summary: "Copies left in cluster c: 2"
  - name: "ClockSkew: fires for a lasting skew in either direction, not for one sample after a pause"
    interval: 30s
    input_series:
      - series: 'rsm_clock_skew_seconds{cluster="c", instance="server-a", job="aulario-server", node="a"}'
        values: "0 -20 0+0x4 3600+0x5 0.1+0x5"
      - series: 'rsm_clock_skew_seconds{cluster="c", instance="server-b", job="aulario-server", node="b"}'
        values: "0+0x6 -60+0x5 -0.1+0x5"
    alert_rule_test:
      - alertname: ClockSkew
        eval_time: 1m
        exp_alerts: []
      - alertname: ClockSkew
        eval_time: 5m30s
        exp_alerts:
          - exp_labels:
              cluster: "c"
              instance: "server-a"
              severity: "warning"
            exp_annotations:
              description: "A server of c has or had a wrong clock. Events may get wrong timestamps."
              runbook_url: "docs/operate/troubleshooting.md#clockskew"
              summary: "Log time differs from the clock of server-a by 1h 0m 0s"
          - exp_labels:
              cluster: "c"
              instance: "server-b"
              severity: "warning"
            exp_annotations:
              description: "A server of c has or had a wrong clock. Events may get wrong timestamps."
              runbook_url: "docs/operate/troubleshooting.md#clockskew"
              summary: "Log time differs from the clock of server-b by 1m 0s"
      - alertname: ClockSkew
        eval_time: 8m
        exp_alerts: []
  - name: "ApplicationErrors: fires for five minutes after one failure"
    interval: 1m
    input_series:
      - series: 'rsm_application_failures_total{cluster="c", instance="server-a", job="aulario-server", step="due"}'
        values: "0+0x3 1+0x10"
    alert_rule_test:
      - alertname: ApplicationErrors
        eval_time: 3m
        exp_alerts: []
      - alertname: ApplicationErrors
        eval_time: 5m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "warning"
            exp_annotations:
              description: "The servers keep running. The log of the affected process has the exception."
              runbook_url: "docs/operate/troubleshooting.md#applicationerrors"
              summary: "The application of cluster c failed on a request or timer"
      - alertname: ApplicationErrors
        eval_time: 12m
        exp_alerts: []
  - name: "StateMismatch: an older server has no digest metrics"
    interval: 1m
    input_series:
      - series: 'up{cluster="c", instance="server-a", job="aulario-server"}'
        values: "1+0x5"
      - series: 'up{cluster="c", instance="server-b", job="aulario-server"}'
        values: "1+0x5"
      - series: 'rsm_state_diverged{cluster="c", instance="server-b", job="aulario-server", node="b"}'
        values: "0+0x5"
    alert_rule_test:
      - alertname: StateMismatch
        eval_time: 5m
        exp_alerts: []
  - name: "FailoverSlow: a fast failover does not hide a slow one, nor does a restart of the server that took over"
    interval: 1m
    input_series:
      - series: 'rsm_recent_failover_timestamp_seconds{cluster="c", instance="server-b", job="aulario-server", epoch="2", primary="b"}'
        values: "50 stale"
      - series: 'rsm_recent_failover_seconds{cluster="c", instance="server-b", job="aulario-server", epoch="2", primary="b", phase="detect"}'
        values: "3.5 stale"
      - series: 'rsm_recent_failover_seconds{cluster="c", instance="server-b", job="aulario-server", epoch="2", primary="b", phase="promote"}'
        values: "0.5 stale"
      - series: 'rsm_recent_failover_timestamp_seconds{cluster="c", instance="server-a", job="aulario-server", epoch="4", primary="a"}'
        values: "_ _ 100+0x15"
      - series: 'rsm_recent_failover_seconds{cluster="c", instance="server-a", job="aulario-server", epoch="4", primary="a", phase="detect"}'
        values: "_ _ 0.5+0x15"
    alert_rule_test:
      - alertname: FailoverSlow
        eval_time: 5m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "warning"
            exp_annotations:
              description: "Measured from the old primary's exit or last beacon until the new primary could serve."
              runbook_url: "docs/operate/troubleshooting.md#failoverslow"
              summary: "A failover of cluster c took 4s"
      - alertname: FailoverSlow
        eval_time: 12m
        exp_alerts: []
  - name: "FailoverFlapping: three before the first scrape, one of them reported by both servers"
    interval: 1m
    input_series:
      - series: 'rsm_recent_failover_timestamp_seconds{cluster="c", instance="server-a", job="aulario-server", epoch="2", primary="b"}'
        values: "_ 10+0x20"
      - series: 'rsm_recent_failover_timestamp_seconds{cluster="c", instance="server-a", job="aulario-server", epoch="4", primary="a"}'
        values: "_ 20+0x20"
      - series: 'rsm_recent_failover_timestamp_seconds{cluster="c", instance="server-a", job="aulario-server", epoch="6", primary="b"}'
        values: "_ 30+0x20"
      - series: 'rsm_recent_failover_timestamp_seconds{cluster="c", instance="server-b", job="aulario-server", epoch="6", primary="b"}'
        values: "_ 30+0x20"
    alert_rule_test:
      - alertname: FailoverFlapping
        eval_time: 2m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "critical"
            exp_annotations:
              description: "Primaries keep failing, and clients wait each time. Planned switchovers are not counted."
              runbook_url: "docs/operate/troubleshooting.md#failoverflapping"
              summary: "Cluster c had 3 failovers in 15 minutes"
      - alertname: FailoverFlapping
        eval_time: 16m
        exp_alerts: []
  - name: "FailoverFlapping: two failovers and three planned switchovers"
    interval: 1m
    input_series:
      - series: 'rsm_recent_failover_timestamp_seconds{cluster="c", instance="server-a", job="aulario-server", epoch="2", primary="b"}'
        values: "_ 10+0x9"
      - series: 'rsm_recent_failover_timestamp_seconds{cluster="c", instance="server-b", job="aulario-server", epoch="2", primary="b"}'
        values: "_ 10+0x9"
      - series: 'rsm_recent_failover_timestamp_seconds{cluster="c", instance="server-a", job="aulario-server", epoch="4", primary="a"}'
        values: "_ 20+0x9"
      - series: 'rsm_failovers_total{cluster="c", instance="server-a", job="aulario-server", kind="switchover"}'
        values: "0 1 2 3+0x7"
    alert_rule_test:
      - alertname: FailoverFlapping
        eval_time: 5m
        exp_alerts: []
  - name: "FailoverFlapping: planned switchovers of older servers"
    interval: 1m
    input_series:
      - series: 'rsm_failovers_total{cluster="c", instance="server-a", job="aulario-server", kind="switchover"}'
        values: "0 1 2 3+0x7"
    alert_rule_test:
      - alertname: FailoverFlapping
        eval_time: 5m
        exp_alerts: []
  - name: "Counters whose first sample is not 0"
    interval: 15s
    input_series:
      - series: 'aulario_rooms{cluster="c", instance="server-a", job="aulario-server", term="t", kind="lab", state="held"}'
        values: "_ 60+0x80"
      - series: 'process_start_time_seconds{cluster="c", instance="server-a", job="aulario-server"}'
        values: "_ 10+0x80"
      - series: 'aulario_refusals_total{cluster="c", instance="server-a", job="aulario-server", code="LIMIT_REACHED"}'
        values: "_ 1+0x80"
      - series: 'aulario_alerts_total{cluster="c", instance="server-a", job="aulario-server", code="LABS_EXHAUSTED"}'
        values: "_ 1+0x80"
      - series: 'aulario_holds_expired_total{cluster="c", instance="server-a", job="aulario-server"}'
        values: "_ 21+0x80"
      - series: 'chat_missed_total{cluster="c", instance="server-a", job="aulario-server"}'
        values: "_ 7+0x80"
      - series: 'rsm_auth_refused_total{cluster="c", instance="server-a", job="aulario-server", reason="unknown_key", socket="requests"}'
        values: "_ 3+0x80"
    alert_rule_test:
      - alertname: LimitReached
        eval_time: 1m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "warning"
            exp_annotations:
              description: "A program or faculty has reached a quota. Its requests are refused until an operator frees it."
              runbook_url: "docs/operate/troubleshooting.md#limitreached"
              summary: "Cluster c refused 1 requests because a quota is exhausted"
      - alertname: LabsExhausted
        eval_time: 1m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "warning"
            exp_annotations:
              description: "Classrooms are lent as labs while they last; then requests are denied. The log names the term."
              runbook_url: "docs/operate/troubleshooting.md#labsexhausted"
              summary: "A request in cluster c found too few free labs"
      - alertname: ExpirySpike
        eval_time: 1m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "warning"
            exp_annotations:
              description: "Faculties are not answering proposals in time. The rooms are free again."
              runbook_url: "docs/operate/troubleshooting.md#expiryspike"
              summary: "21 holds of cluster c expired within five minutes"
      - alertname: ScreensMissEvents
        eval_time: 1m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "warning"
            exp_annotations:
              description: "They read too slowly. Missed events are not sent again; each client is notified of their number."
              runbook_url: "docs/operate/troubleshooting.md#screensmissevents"
              summary: "Clients of the messenger c missed 7 events within five minutes"
      - alertname: AuthRefusals
        eval_time: 1m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              instance: "server-a"
              reason: "unknown_key"
              severity: "warning"
              socket: "requests"
            exp_annotations:
              description: "A peer keeps connecting without a valid key, or with the key of another role."
              runbook_url: "docs/operate/troubleshooting.md#authrefusals"
              summary: "server-a refused 3 peers on requests: unknown_key"
      - alertname: LimitReached
        eval_time: 7m
        exp_alerts: []
      - alertname: LabsExhausted
        eval_time: 17m
        exp_alerts: []
  - name: "ExpirySpike: exactly twenty are not extrapolated to more"
    interval: 30s
    input_series:
      - series: 'process_start_time_seconds{cluster="c", instance="server-a", job="aulario-server"}'
        values: "0+0x20"
      - series: 'aulario_holds_expired_total{cluster="c", instance="server-a", job="aulario-server"}'
        values: "0+0x12 20+0x7"
    alert_rule_test:
      - alertname: ExpirySpike
        eval_time: 7m15s
        exp_alerts: []

  - name: the relay is down for forty minutes
    interval: 1m
    input_series:
      - series: 'aulario_mail_oldest_unsent_seconds{cluster="c", instance="web-a", job="aulario-web"}'
        values: "0+60x40 0+0x5"
      - series: 'aulario_mail_oldest_unsent_seconds{cluster="c", instance="web-b", job="aulario-web"}'
        values: "0+60x40 0+0x5"
    alert_rule_test:
      - alertname: MailDelayed
        eval_time: 25m
        exp_alerts: []
      - alertname: MailDelayed
        eval_time: 35m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "warning"
            exp_annotations:
              description: "A notice has waited for more than 30 minutes. It is dropped once its meeting is over."
              runbook_url: "docs/operate/troubleshooting.md#maildelayed"
              summary: "Mail of cluster c is delayed"
      - alertname: MailDelayed
        eval_time: 43m
        exp_alerts: []

  - name: mail fails for half an hour
    interval: 1m
    input_series:
      - series: 'rsm_job_failing{cluster="c", instance="web-a", job="aulario-web", name="mail"}'
        values: "1+0x30 0+0x5"
    alert_rule_test:
      - alertname: JobFailing
        eval_time: 20m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              instance: "web-a"
              name: "mail"
              severity: "warning"
            exp_annotations:
              description: "Run aulario status, which shows the error and the next step."
              runbook_url: "docs/operate/troubleshooting.md#jobfailing"
              summary: "The mail job of web-a is failing"
      - alertname: JobFailing
        eval_time: 33m
        exp_alerts: []

  - name: the last backup becomes two days old
    interval: 4m
    input_series:
      - series: 'rsm_job_last_success_timestamp_seconds{cluster="c", instance="server-a", name="backup"}'
        values: "-171000+0x15"
      - series: 'rsm_job_last_success_timestamp_seconds{cluster="c", instance="server-b", name="backup"}'
        values: "0+0x15"
    alert_rule_test:
      - alertname: BackupOutdated
        eval_time: 25m
        exp_alerts: []
      - alertname: BackupOutdated
        eval_time: 50m
        exp_alerts:
          - exp_labels:
              cluster: "c"
              severity: "warning"
            exp_annotations:
              description: "The last successful backup is more than two days old."
              runbook_url: "docs/operate/troubleshooting.md#backupoutdated"
              summary: "Cluster c has no recent backup"
