# PROMETHEUS_URL and PROMETHEUS_INTERVAL come from Grafana's environment; see docs/operate/monitoring.md.
# PROMETHEUS_INTERVAL is the scrape interval (5s), from which Grafana derives steps and ranges. It defaults to 15s.
# Not marked as the default data source: Grafana does not start if two provisioned sources are.
apiVersion: 1
datasources:
  - name: Aulario
    uid: aulario
    type: prometheus
    access: proxy
    url: $PROMETHEUS_URL
    jsonData:
      timeInterval: $PROMETHEUS_INTERVAL
      httpMethod: POST
