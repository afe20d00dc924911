# Aulario with Prometheus and Grafana; see docs/operate/install.md.
#
#   docker compose up --detach --wait
#   docker compose exec aulario aulario web link
#
# Or take the tour, on a throwaway cluster:
#
#   docker compose up tour
#
# Prometheus and Grafana run as users of their own. After a checkout with a strict umask, run `chmod -R a+rX grafana`.
name: aulario

services:
  aulario: &aulario
    build:
      context: .
      dockerfile: Containerfile
      args:
        - BASE
    command: ["up", "--restart", "--web-listen", "0.0.0.0", "--metrics-listen", "0.0.0.0"]
    # Each variable is passed on only if it is set in the shell or in `.env`.
    environment: &settings
      AULARIO_TIME_ZONE:
      AULARIO_TIMING_PROFILE:
      AULARIO_TIMING_BEACON_MS:
      AULARIO_TIMING_LEASE_MS:
      AULARIO_TIMING_STALL_MS:
      AULARIO_TIMING_SHRINK_MS:
      AULARIO_TIMING_GRACE_MS:
      AULARIO_TIMING_HB_INTERVAL_MS:
      AULARIO_TIMING_HB_LIVENESS:
      AULARIO_TIMING_ACK_TIMEOUT_MS:
      AULARIO_TIMING_RETRY_MS:
      AULARIO_TIMING_ANSWER_MS:
    ports:
      - "${WEB_ADDRESS:-127.0.0.1}:9680:9680"
    volumes:
      - aulario:/srv/aulario
    read_only: true
    tmpfs:
      - /tmp
    cap_drop:
      - ALL
    security_opt:
      - no-new-privileges:true
    # `aulario up` gives its processes 10 s to stop.
    stop_grace_period: 20s
    restart: unless-stopped

  tour:
    <<: *aulario
    profiles: [tour]
    command: ["tour", "--dir", "/tmp/tour", "--default-ports", "--web-listen", "0.0.0.0", "--metrics-listen", "0.0.0.0"]
    environment:
      <<: *settings
      AULARIO_DIR: /tmp/tour
    # The sign-in link is printed only to a terminal.
    tty: true
    # Prometheus scrapes the host `aulario`. The shared port keeps the two services from running at the same time.
    networks:
      default:
        aliases: [aulario]
    ports:
      - "127.0.0.1:9680:9680"
    volumes: []
    restart: "no"
    depends_on: [prometheus, grafana]

  prometheus:
    image: prom/prometheus:v3.13.5
    command:
      - --config.file=/etc/aulario/compose.yml
      - --storage.tsdb.path=/prometheus
      - --storage.tsdb.retention.time=15d
      - --storage.tsdb.retention.size=1GB
    ports:
      - "127.0.0.1:9090:9090"
    volumes:
      - ./grafana/prometheus:/etc/aulario:z,ro
      - prometheus:/prometheus
    restart: unless-stopped

  grafana:
    image: grafana/grafana:12.4.16
    environment:
      PROMETHEUS_URL: http://prometheus:9090
      PROMETHEUS_INTERVAL: 5s
      GF_PATHS_PROVISIONING: /etc/aulario/provisioning
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/aulario/dashboards/cluster.json
      # Everything is provisioned, so visitors only view and there is no account with a default password.
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_ANONYMOUS_ORG_ROLE: Viewer
      GF_AUTH_DISABLE_LOGIN_FORM: "true"
      GF_AUTH_BASIC_ENABLED: "false"
      GF_SECURITY_DISABLE_INITIAL_ADMIN_CREATION: "true"
    ports:
      - "127.0.0.1:3000:3000"
    volumes:
      - ./grafana:/etc/aulario:z,ro
    restart: unless-stopped

volumes:
  aulario:
  prometheus:
