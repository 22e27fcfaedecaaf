# Prometheus alerts for ActorQuorum (docs/operate/prometheus.md).
# Give each cluster its own job or namespace, with "actorquorum" in the job's name.
# After a change, run: promtool test rules config/alerts.test.yml
groups:
  - name: actorquorum
    rules:
      - alert: ActorQuorumMemberDown
        expr: up{job=~".*actorquorum.*"} == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped."
          description: Start the member, or replace it if its disk is lost.

      - alert: ActorQuorumMajorityDown
        expr: avg by (job, namespace) (up{job=~".*actorquorum.*"}) <= 0.5
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "At least half of the members of {{ $labels.job }} cannot be scraped."
          description: Start the missing members. The cluster cannot write without a majority.

      # A pod that is not scheduled is not a scrape target, so the alerts above cannot see it.
      - alert: ActorQuorumMemberMissing
        expr: |
          count by (job, namespace) (up{job=~".*actorquorum.*"})
            < max_over_time(count by (job, namespace) (up{job=~".*actorquorum.*"})[1h:1m])
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Prometheus finds fewer members of {{ $labels.job }} than it did within the last hour."
          description: Look for a pod that is pending. After you remove a member, this alert ends within an hour.

      - alert: ActorQuorumAbsent
        expr: absent(up{job=~".*actorquorum.*"})
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: Prometheus finds no member at all.
          description: Look for pods that are pending, and check that the job's name contains actorquorum.

      - alert: ActorQuorumNoLeader
        expr: actorquorum_problem{kind=~"no-quorum|no-leader"} == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has no leader."
          description: Check that a majority of the members is running and connected.

      - alert: ActorQuorumPeerDisconnected
        expr: actorquorum_problem{kind="member-unreachable"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has no connection to another member."
          description: Check the network and the certificates. The log of the member names the cause.

      - alert: ActorQuorumMemberCannotVote
        expr: actorquorum_problem{kind=~"cannot-vote|outdated-directory"} == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot vote."
          description: The member is waiting for the other initial members, or has lost its data and has not caught up. Run aq status.

      - alert: ActorQuorumNoSpareVoter
        expr: actorquorum_problem{kind="no-spare-voter"} == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.kind }}."
          description: The next failure of a voter stops the cluster. Run aq doctor to see which one is missing.

      - alert: ActorQuorumMemberOutOfService
        expr: actorquorum_problem{kind=~"withdrawn|disk-hung|removed|remote-clients-rejected"} == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.kind }}."
          description: The member is not serving clients. Run aq doctor for the cause.

      - alert: ActorQuorumCorrupt
        expr: actorquorum_problem{kind="corrupt"} == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.kind }}."
          description: The cluster rejects requests while the CORRUPT alarm is active. Run aq doctor for the remedy.

      - alert: ActorQuorumCertificates
        expr: actorquorum_problem{kind=~"certificate-expiring|tls-files-unusable"} == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.kind }}."
          description: New connections or the next start will fail. Run aq doctor to see which file to replace.

      - alert: ActorQuorumMembersDiffer
        expr: actorquorum_problem{kind=~"upgrade-unfinished|clocks-differ"} == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.kind }}."
          description: Finish the upgrade, or synchronize the clocks.

      - alert: ActorQuorumFrequentElections
        expr: max by (job, namespace) (increase(actorquorum_leader_changes_total[15m])) >= 5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} keeps electing leaders."
          description: Look for a pause in the log lines of the role changes. If there is none, check the network or raise election.timeout.

      - alert: ActorQuorumDiskFull
        expr: actorquorum_problem{kind="disk-full"} == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full."
          description: Remove other files from that disk, or enlarge it.

      - alert: ActorQuorumWritesRefused
        expr: actorquorum_problem{kind=~"no-space|journal-full"} == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.kind }}, so the cluster rejects writes."
          description: Run aq doctor to see which quota or disk is full. Delete keys or events, or raise that limit.

      - alert: ActorQuorumUpkeepBlocked
        expr: actorquorum_problem{kind="upkeep-blocked"} == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} lacks the free space for a snapshot or a merge, so it cannot reclaim disk space."
          description: Remove other files from its disk or enlarge it, or delete keys and compact. Run aq doctor for details.

      - alert: ActorQuorumIndexBacklog
        expr: actorquorum_problem{kind="index-backlog"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Background maintenance of the key index on {{ $labels.instance }} is behind, which can slow writes."
          description: Raise storage.maintenance-rate or storage.index-memory, use a faster disk, or write less. Run aq doctor for details.

      - alert: ActorQuorumStoreNearlyFull
        expr: actorquorum_problem{kind="store-near-memory-quota"} == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The store of {{ $labels.instance }} is above 90% of its memory quota."
          description: Delete keys, or raise storage.quota or the memory limit.

      - alert: ActorQuorumDiskQuotaNearlyFull
        expr: actorquorum_problem{kind="store-near-disk-quota"} == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The store of {{ $labels.instance }} is above 90% of its disk quota."
          description: Delete keys, or raise storage.disk-quota.

      - alert: ActorQuorumDamagedValues
        expr: increase(actorquorum_values_damaged_total[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has detected corrupt values on its disk."
          description: The member repairs them from other members. Check its disk, and its log for values that no member could supply.

      - alert: ActorQuorumLostValues
        expr: actorquorum_problem{kind="lost-values"} == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has corrupt values of which no member has an intact copy."
          description: Overwrite or delete their keys, or restore a backup. Run aq doctor, and look for the keys in the log of the member.

      - alert: ActorQuorumDamagedIndex
        expr: actorquorum_problem{kind="damaged-index"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has a corrupt index file, and has not repaired it."
          description: Check its disk, and start any member that is down. Run aq doctor to see whether another member can supply the keys.

      - alert: ActorQuorumStateDiffers
        expr: actorquorum_problem{kind="state-differs"} == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The state of {{ $labels.instance }} differs from that of other members, so it serves no clients."
          description: Start any member that is down. If no majority agrees, see docs/operate/corruption.md.

      - alert: ActorQuorumIdentityInDoubt
        expr: actorquorum_problem{kind=~"other-cluster|copied-directory"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.kind }}."
          description: A second cluster is running, or the member's data directory is a copy. Run aq doctor for the remedy.

      - alert: ActorQuorumProcessorFails
        expr: actorquorum_problem{kind=~"processor-differs|processor-hangs|processor-crashed"} == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.kind }}."
          description: The data is safe. Find the processor in the member's log, and correct its handler.

      - alert: ActorQuorumProcessorChanged
        expr: actorquorum_problem{kind="processor-changed"} == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "A processor handler on {{ $labels.instance }} seems to have changed since its commands were logged."
          description: Run aq doctor for the remedy.

      - alert: ActorQuorumCannotCatchUp
        expr: actorquorum_problem{kind="cannot-catch-up"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot install the leader's snapshot."
          description: Run aq doctor for the cause. Usually the member needs more disk space.

      - alert: ActorQuorumResourceNearlyFull
        expr: actorquorum_problem{kind=~"disk-nearly-full|memory-nearly-full|descriptors-nearly-used|small-disk|few-descriptors"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.kind }}."
          description: Delete keys, close unused clients, or give the member more of this resource. Run aq doctor for details.

      - alert: ActorQuorumMemberBehind
        expr: actorquorum_problem{kind=~"followers-behind|applying-behind|starting"} == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.kind }}."
          description: Run aq doctor to see which member is behind. Check its log, disk, CPU and network.

      - alert: ActorQuorumBackupOverdue
        expr: actorquorum_problem{kind=~"backup-overdue|backups-ended|backups-of-other-data"} == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The automatic backup of {{ $labels.instance }} fails, is missing or is too old."
          description: Run aq doctor for the cause. Usually the backup's disk is full, or backup.command fails.

      - alert: ActorQuorumSlowDisk
        expr: actorquorum_problem{kind=~"slow-flushes|slow-disk"} == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} is slow."
          description: Give the data directory a faster or dedicated disk.

      - alert: ActorQuorumFailingCalls
        expr: |
          sum without (api, method, code) (
            rate(actorquorum_server_requests_total{code=~"Unavailable|ResourceExhausted|DeadlineExceeded|Internal|DataLoss"}[5m])
          ) / sum without (api, method, code) (rate(actorquorum_server_requests_total[5m])) > 0.05
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "More than 5% of the calls to {{ $labels.instance }} fail."
          description: Check the other alerts first. If there are none, the member is overloaded.
