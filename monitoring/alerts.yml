# Alerts for Prometheus: add this file to rule_files. docs/metrics.md explains the metrics, and docs/troubleshooting.md
# each `trouble`.
groups:
  - name: raftkv
    rules:
      # The other alerts need a node that answers. Give each cluster a job of its own, with raftkv in its name.
      - alert: RaftkvAllDown
        expr: max by (job) (up{job=~".*raftkv.*"}) == 0 or on () absent(raftkv_has_leader)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "no node answers Prometheus{{ with $labels.job }} (job {{ . }}){{ end }}"
          description: "Start the nodes: raftkv status says where. If it finds them healthy, look at the AdminPort"

      - alert: RaftkvNoLeader
        expr: raftkv_has_leader == 0
        for: 15s
        labels: { severity: critical }
        annotations:
          trouble: no-majority
          summary: "{{ $labels.instance }} knows no leader: a majority of nodes must be up and connected"
          description: "Start the others, with their data directories; if most are lost for good: raftkv recover --help"

      # Nodes of an older version do not tell the host of a peer.
      - alert: RaftkvNodeDown
        expr: min by (job, peer, host) (raftkv_peer_up * on (job, instance, peer) group_left (host) raftkv_peer_info or on (job, instance, peer) raftkv_peer_up) == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          trouble: down
          summary: "node {{ $labels.peer }}{{ with $labels.host }} on {{ . }}{{ end }} is down, or cut off from another node"
          description: "Start it, or mend the network. If it is lost for good: raftkv member replace"

      - alert: RaftkvDiskFull
        expr: raftkv_disk_full == 1
        labels: { severity: critical }
        annotations:
          trouble: full-disk
          summary: "{{ $labels.instance }} takes no writes: its disk is full"
          description: "Free some space where its Path is; the node goes on by itself"

      - alert: RaftkvDiskNearlyFull
        expr: (raftkv_disk_nearly_full == 1 or raftkv_disk_free_bytes / raftkv_disk_total_bytes < 0.05) unless raftkv_disk_full == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          trouble: nearly-full-disk
          summary: "{{ $labels.instance }} will soon take no writes: its disk is nearly full"
          description: "Free some space where its Path is"

      - alert: RaftkvDiskSlow
        expr: raftkv_disk_slow == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          trouble: slow-disk
          summary: "{{ $labels.instance }} has a slow disk"
          description: "Find out what else keeps it busy"

      - alert: RaftkvDataDamaged
        expr: raftkv_barred == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          trouble: damaged
          summary: "{{ $labels.instance }} has damaged data, and does not vote until it has it back from the others"
          description: "Wait, and stop no other node; then look at its disk"

      - alert: RaftkvFollowerLags
        expr: raftkv_peer_lag_entries > 1000 and raftkv_peer_up == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          trouble: behind
          summary: "node {{ $labels.peer }} is catching up: {{ $value }} entries to go"
          description: "Wait; if it does not catch up, its disk or its network is too slow for the writes"

      - alert: RaftkvCertificateEnds
        expr: raftkv_certificate_days < 30
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "the certificate of {{ $labels.instance }} ends in {{ $value }} days"
          description: "Run: raftkv secure renew"

      - alert: RaftkvLeaderChanges
        expr: increase(raftkv_leader_changes_total[15m]) > 6
        labels: { severity: warning }
        annotations:
          summary: "the leader changes again and again, as {{ $labels.instance }} sees it"
          description: "Look for slow disks, late loops and bad links; or raise ElectionMinMs"

      - alert: RaftkvLoopLate
        expr: histogram_quantile(0.999, rate(raftkv_turn_duration_seconds_bucket[5m])) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          trouble: late
          summary: "{{ $labels.instance }} was held up: it was stopped, or its machine is overloaded"
          description: "Find out what else runs there; if Flush is sync, look at the disk too"

      - alert: RaftkvRequestsRefused
        expr: sum by (instance, reason) (rate(raftkv_requests_refused_total{reason!="redirect"}[5m])) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} refuses requests: {{ $labels.reason }}"
          description: "Run: raftkv status"
