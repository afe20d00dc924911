# The configuration of the Prometheus in compose.yaml. `aulario metrics` lists the targets and sets their `job` label.
rule_files:
  - recording.yml
  - alerts.yml
scrape_configs:
  - job_name: aulario
    scrape_interval: 5s
    scrape_timeout: 5s
    http_sd_configs:
      - url: http://aulario:9690/targets
        refresh_interval: 5s
