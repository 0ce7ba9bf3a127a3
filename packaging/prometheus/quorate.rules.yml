# Prometheus alert rules for the output of `pvecm metrics` or `totemctl metrics`, written once a minute for
# node_exporter's textfile collector. Add this file to rule_files in prometheus.yml.
groups:
  - name: quorate
    rules:
      - alert: QuorateNodeCritical
        expr: quorate_health == 2
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has no quorum, or cannot write /etc/pve"
          description: "Run 'totemctl explain' on {{ $labels.instance }}."

      - alert: QuorateProblem
        expr: quorate_problem_ongoing == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.cause }} on {{ $labels.node }}"
          description: "Run 'totemctl explain' on {{ $labels.instance }}."

      # Each failure is listed for little more than a minute, so these keep coming back.
      - alert: QuorateWritesKeepFailing
        expr: count_over_time(quorate_problem{cause="writes_fail"}[15m:1m]) >= 5
        labels:
          severity: warning
        annotations:
          summary: "Writes to /etc/pve keep failing on {{ $labels.node }}"
          description: "Run 'totemctl explain' on {{ $labels.instance }}."

      # Long enough for a reboot.
      - alert: QuorateRedundancyLost
        expr: quorate_warning == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "The cluster is at risk: {{ $labels.cause }}, {{ $labels.node }}"
          description: "Run 'totemctl explain' on {{ $labels.instance }}."

      # The collector goes on serving the last file, which may say that all is well.
      - alert: QuorateMetricsStale
        expr: time() - node_textfile_mtime_seconds{file=~"(.*/)?quorate\\.prom"} > 300
        labels:
          severity: warning
        annotations:
          summary: "The cluster metrics of {{ $labels.instance }} are no longer written"
          description: "Check the cron job that writes quorate.prom."
