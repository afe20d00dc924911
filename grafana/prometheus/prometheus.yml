rule_files:
  - "recording.yml"
  - "alerts.yml"
scrape_configs:
  - job_name: "aulario-server"
    scrape_interval: "5s"
    scrape_timeout: "5s"
    static_configs:
      - targets:
          - "127.0.0.1:9600"
        labels:
          cluster: "aulario"
          instance: "server-a"
      - targets:
          - "127.0.0.1:9610"
        labels:
          cluster: "aulario"
          instance: "server-b"
  - job_name: "aulario-witness"
    scrape_interval: "5s"
    scrape_timeout: "5s"
    static_configs:
      - targets:
          - "127.0.0.1:9601"
        labels:
          cluster: "aulario"
          instance: "witness"
  - job_name: "aulario-faculty"
    scrape_interval: "5s"
    scrape_timeout: "5s"
    static_configs:
      - targets:
          - "127.0.0.1:9700"
        labels:
          cluster: "aulario"
          instance: "faculty-1"
      - targets:
          - "127.0.0.1:9701"
        labels:
          cluster: "aulario"
          instance: "faculty-2"
      - targets:
          - "127.0.0.1:9702"
        labels:
          cluster: "aulario"
          instance: "faculty-3"
      - targets:
          - "127.0.0.1:9703"
        labels:
          cluster: "aulario"
          instance: "faculty-4"
      - targets:
          - "127.0.0.1:9704"
        labels:
          cluster: "aulario"
          instance: "faculty-5"
      - targets:
          - "127.0.0.1:9705"
        labels:
          cluster: "aulario"
          instance: "faculty-6"
      - targets:
          - "127.0.0.1:9706"
        labels:
          cluster: "aulario"
          instance: "faculty-7"
      - targets:
          - "127.0.0.1:9707"
        labels:
          cluster: "aulario"
          instance: "faculty-8"
      - targets:
          - "127.0.0.1:9708"
        labels:
          cluster: "aulario"
          instance: "faculty-9"
      - targets:
          - "127.0.0.1:9709"
        labels:
          cluster: "aulario"
          instance: "faculty-10"
  - job_name: "aulario-web"
    scrape_interval: "5s"
    scrape_timeout: "5s"
    static_configs:
      - targets:
          - "127.0.0.1:9681"
        labels:
          cluster: "aulario"
          instance: "web-a"
alerting:
  alertmanagers:
    - static_configs:
        - targets:
            - "127.0.0.1:9093"
