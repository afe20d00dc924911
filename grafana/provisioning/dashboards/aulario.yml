# Copy grafana/dashboards to the path below, or change the path.
apiVersion: 1
providers:
  - name: aulario
    folder: Aulario
    type: file
    allowUiUpdates: false
    options:
      path: /etc/aulario/dashboards
