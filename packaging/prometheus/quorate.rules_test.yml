# promtool test rules quorate.rules_test.yml
rule_files: [quorate.rules.yml]
evaluation_interval: 1m
tests:
  - name: cfsd fails on pve3 after ten minutes, and stays down
    interval: 1m
    input_series:
      - {series: 'quorate_health{instance="pve3"}', values: 0x9 2x30}
      - {series: 'quorate_health{instance="pve1"}', values: 0x9 1x30}
      - {series: 'quorate_problem_ongoing{instance="pve1",cause="cfsd_down",node="pve3"}', values: _x10 1x30}
      - {series: 'quorate_warning{instance="pve1",cause="low_redundancy",node="pve3"}', values: _x10 1x30}
    alert_rule_test:
      - {eval_time: 11m, alertname: QuorateNodeCritical}
      - eval_time: 12m
        alertname: QuorateNodeCritical
        exp_alerts:
          - exp_labels: {severity: critical, instance: pve3}
            exp_annotations:
              summary: pve3 has no quorum, or cannot write /etc/pve
              description: Run 'totemctl explain' on pve3.
      - {eval_time: 19m, alertname: QuorateProblem}
      - eval_time: 20m
        alertname: QuorateProblem
        exp_alerts:
          - exp_labels: {severity: warning, instance: pve1, cause: cfsd_down, node: pve3}
            exp_annotations:
              summary: cfsd_down on pve3
              description: Run 'totemctl explain' on pve1.
      - {eval_time: 24m, alertname: QuorateRedundancyLost}
      - eval_time: 25m
        alertname: QuorateRedundancyLost
        exp_alerts:
          - exp_labels: {severity: warning, instance: pve1, cause: low_redundancy, node: pve3}
            exp_annotations:
              summary: "The cluster is at risk: low_redundancy, pve3"
              description: Run 'totemctl explain' on pve1.

  - name: writes fail once on pve1, and every other minute on pve2
    interval: 1m
    input_series:
      - {series: 'quorate_problem{instance="pve1",cause="writes_fail",node="pve1"}', values: _ 1 1 stale}
      - series: 'quorate_problem{instance="pve1",cause="writes_fail",node="pve2"}'
        values: _ 1 stale 1 stale 1 stale 1 stale 1 stale
    alert_rule_test:
      - eval_time: 12m
        alertname: QuorateWritesKeepFailing
        exp_alerts:
          - exp_labels: {severity: warning, instance: pve1, cause: writes_fail, node: pve2}
            exp_annotations:
              summary: Writes to /etc/pve keep failing on pve2
              description: Run 'totemctl explain' on pve1.

  - name: the cron job ends after five minutes
    interval: 1m
    input_series:
      - series: 'node_textfile_mtime_seconds{instance="pve1",file="/var/lib/prometheus/node-exporter/quorate.prom"}'
        values: 0+60x5 300x20
      - {series: 'node_textfile_mtime_seconds{instance="pve1",file="apt.prom"}', values: 0x25}
    alert_rule_test:
      - {eval_time: 10m, alertname: QuorateMetricsStale}
      - eval_time: 11m
        alertname: QuorateMetricsStale
        exp_alerts:
          - exp_labels: {severity: warning, instance: pve1, file: /var/lib/prometheus/node-exporter/quorate.prom}
            exp_annotations:
              summary: The cluster metrics of pve1 are no longer written
              description: Check the cron job that writes quorate.prom.
