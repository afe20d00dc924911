# Example routing: critical alerts go to a pager, the rest to mail. Replace the receivers with your own.
# Check it: amtool check-config alertmanager.yml; amtool config routes test --config.file=alertmanager.yml severity=critical
route:
  receiver: mail
  group_by: [cluster]
  group_wait: 10s
  group_interval: 1m
  repeat_interval: 12h
  routes:
    - matchers: [alertname = AuthRefusals]
      receiver: security
      repeat_interval: 1d
    - matchers: [severity = critical]
      receiver: pager
      repeat_interval: 1h

inhibit_rules:
  # Without a primary, slow and refused requests are only symptoms.
  - source_matchers: [alertname = NoPrimary]
    target_matchers: [alertname =~ "LatencySLO|Overloaded|ExpirySpike|BackupMissing|LagHigh"]
    equal: [cluster]
  # A backup that is out of sync also lags.
  - source_matchers: [alertname = BackupMissing]
    target_matchers: [alertname = LagHigh]
    equal: [cluster]
  # StorageDown implies StoreMissing.
  - source_matchers: [alertname = StorageDown]
    target_matchers: [alertname = StoreMissing]
    equal: [cluster]
  # While flapping, do not report each failover.
  - source_matchers: [alertname = FailoverFlapping]
    target_matchers: [alertname = FailoverSlow]
    equal: [cluster]

receivers:
  - name: pager
    webhook_configs:
      - url: http://127.0.0.1:9094/pager
  - name: mail
    webhook_configs:
      - url: http://127.0.0.1:9094/mail
  - name: security
    webhook_configs:
      - url: http://127.0.0.1:9094/security
