# Run with: promtool test rules config/alerts.test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m

tests:
  - name: one member stops, and later a second one
    interval: 1m
    input_series:
      - { series: 'up{job="actorquorum", instance="a"}', values: 0x20 }
      - { series: 'up{job="actorquorum", instance="b"}', values: 1x9 0x10 }
      - { series: 'up{job="actorquorum", instance="c"}', values: 1x20 }
      - { series: 'up{job="web", instance="d"}', values: 0x20 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples:
          - { labels: '{alertname="ActorQuorumMemberDown", instance="a"}', value: 1 }
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - { labels: '{alertname="ActorQuorumMemberDown", instance="a"}', value: 1 }
          - { labels: '{alertname="ActorQuorumMajorityDown"}', value: 1 }

  - name: one pod disappears from the targets, and later all do
    interval: 1m
    input_series:
      - { series: 'up{job="actorquorum", instance="a"}', values: 1x4 stale }
      - { series: 'up{job="actorquorum", instance="b"}', values: 1x14 stale }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - { labels: '{alertname="ActorQuorumMemberMissing"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 22m
        exp_samples:
          - { labels: '{alertname="ActorQuorumAbsent"}', value: 1 }

  - name: a partitioned member raises an alert, but a short election does not
    interval: 1m
    input_series:
      - { series: 'up{job="actorquorum", instance="a"}', values: 1x40 }
      - { series: 'actorquorum_problem{job="actorquorum", instance="a", kind="no-quorum"}', values: 0 1 0 1x10 }
      - { series: 'actorquorum_problem{job="actorquorum", instance="a", kind="member-unreachable"}', values: 0 0 0 1x10 }
      - { series: 'actorquorum_problem{job="actorquorum", instance="b", kind="member-unreachable"}', values: 0x13 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples: []
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples:
          - { labels: '{alertname="ActorQuorumNoLeader", instance="a"}', value: 1 }
          - { labels: '{alertname="ActorQuorumPeerDisconnected", instance="a"}', value: 1 }

  - name: a member does not catch up after it lost its disk
    interval: 1m
    input_series:
      - { series: 'up{job="actorquorum", instance="a"}', values: 1x40 }
      - { series: 'actorquorum_problem{job="actorquorum", instance="a", kind="cannot-vote"}', values: 1x20 }
      - { series: 'actorquorum_problem{job="actorquorum", instance="b", kind="cannot-vote"}', values: 1x5 0x15 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples: []
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - { labels: '{alertname="ActorQuorumMemberCannotVote", instance="a"}', value: 1 }

  - name: an election every minute raises an alert, but a rolling restart does not
    interval: 1m
    input_series:
      - { series: 'up{job="actorquorum", instance="a"}', values: 1x40 }
      - { series: 'actorquorum_leader_changes_total{job="actorquorum", instance="a"}', values: 1 2 3 4x16 5+1x20 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples: []
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 35m
        exp_samples:
          - { labels: '{alertname="ActorQuorumFrequentElections"}', value: 1 }

  - name: the disk and the store fill up
    interval: 1m
    input_series:
      - { series: 'up{job="actorquorum", instance="a"}', values: 1x40 }
      - { series: 'actorquorum_problem{job="actorquorum", instance="a", kind="disk-full"}', values: 0x15 1x15 }
      - { series: 'actorquorum_problem{job="actorquorum", instance="a", kind="store-near-memory-quota"}', values: 0x15 1x15 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples: []
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="ActorQuorumDiskFull", instance="a"}', value: 1 }
          - { labels: '{alertname="ActorQuorumStoreNearlyFull", instance="a"}', value: 1 }

  - name: rejected writes are critical, unless a compaction soon frees space
    interval: 1m
    input_series:
      - { series: 'up{job="actorquorum", instance="a"}', values: 1x40 }
      - { series: 'actorquorum_problem{job="actorquorum", instance="a", kind="no-space"}', values: 0 1 0 1x10 }
      - { series: 'actorquorum_problem{job="actorquorum", instance="b", kind="journal-full"}', values: 0x2 1x10 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples: []
      - expr: count by (alertname, instance, severity) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples:
          - { labels: '{alertname="ActorQuorumWritesRefused", instance="a", severity="critical"}', value: 1 }
          - { labels: '{alertname="ActorQuorumWritesRefused", instance="b", severity="critical"}', value: 1 }

  - name: blocked background maintenance is critical, and a backlog is a warning only if it lasts
    interval: 1m
    input_series:
      - { series: 'up{job="actorquorum", instance="a"}', values: 1x40 }
      - { series: 'actorquorum_problem{job="actorquorum", instance="a", kind="upkeep-blocked"}', values: 0 1 0 1x10 }
      - { series: 'actorquorum_problem{job="actorquorum", instance="b", kind="index-backlog"}', values: 1x10 }
      - { series: 'actorquorum_problem{job="actorquorum", instance="c", kind="index-backlog"}', values: 1x3 0 1x6 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples: []
      - expr: count by (alertname, instance, severity) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - { labels: '{alertname="ActorQuorumUpkeepBlocked", instance="a", severity="critical"}', value: 1 }
          - { labels: '{alertname="ActorQuorumIndexBacklog", instance="b", severity="warning"}', value: 1 }

  - name: one store nears its disk quota, and another detects corruption
    interval: 1m
    input_series:
      - { series: 'up{job="actorquorum", instance="a"}', values: 1x40 }
      - { series: 'actorquorum_problem{job="actorquorum", instance="a", kind="store-near-disk-quota"}', values: 0x15 1x15 }
      - { series: 'actorquorum_values_damaged_total{job="actorquorum", instance="b"}', values: 0x20 3x10 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples: []
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="ActorQuorumDiskQuotaNearlyFull", instance="a"}', value: 1 }
          - { labels: '{alertname="ActorQuorumDamagedValues", instance="b"}', value: 1 }

  - name: lasting problems raise alerts, but a short startup does not
    interval: 1m
    input_series:
      - { series: 'up{job="actorquorum", instance="a"}', values: 1x40 }
      - { series: 'actorquorum_problem{job="actorquorum", instance="a", kind="lost-values"}', values: 1x20 }
      - { series: 'actorquorum_problem{job="actorquorum", instance="a", kind="followers-behind"}', values: 1x20 }
      - { series: 'actorquorum_problem{job="actorquorum", instance="b", kind="cannot-catch-up"}', values: 1x20 }
      - { series: 'actorquorum_problem{job="actorquorum", instance="b", kind="disk-nearly-full"}', values: 1x20 }
      - { series: 'actorquorum_problem{job="actorquorum", instance="c", kind="starting"}', values: 0x9 1x10 }
      - { series: 'actorquorum_problem{job="actorquorum", instance="c", kind="damaged-index"}', values: 1x20 }
      - { series: 'actorquorum_problem{job="actorquorum", instance="c", kind="backup-overdue"}', values: 1x20 }
      - { series: 'actorquorum_problem{job="actorquorum", instance="d", kind="state-differs"}', values: 1x20 }
      - { series: 'actorquorum_problem{job="actorquorum", instance="d", kind="other-cluster"}', values: 1x20 }
      - { series: 'actorquorum_problem{job="actorquorum", instance="d", kind="processor-hangs"}', values: 1x20 }
      - { series: 'actorquorum_problem{job="actorquorum", instance="d", kind="processor-changed"}', values: 1x20 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 18m
        exp_samples:
          - { labels: '{alertname="ActorQuorumLostValues", instance="a"}', value: 1 }
          - { labels: '{alertname="ActorQuorumMemberBehind", instance="a"}', value: 1 }
          - { labels: '{alertname="ActorQuorumCannotCatchUp", instance="b"}', value: 1 }
          - { labels: '{alertname="ActorQuorumResourceNearlyFull", instance="b"}', value: 1 }
          - { labels: '{alertname="ActorQuorumDamagedIndex", instance="c"}', value: 1 }
          - { labels: '{alertname="ActorQuorumBackupOverdue", instance="c"}', value: 1 }
          - { labels: '{alertname="ActorQuorumStateDiffers", instance="d"}', value: 1 }
          - { labels: '{alertname="ActorQuorumIdentityInDoubt", instance="d"}', value: 1 }
          - { labels: '{alertname="ActorQuorumProcessorFails", instance="d"}', value: 1 }
          - { labels: '{alertname="ActorQuorumProcessorChanged", instance="d"}', value: 1 }

  - name: imminent outages raise alerts, but an upgrade may take an hour
    interval: 1m
    input_series:
      - { series: 'up{job="actorquorum", instance="a"}', values: 1x70 }
      - { series: 'actorquorum_problem{job="actorquorum", instance="a", kind="no-spare-voter"}', values: 1x70 }
      - { series: 'actorquorum_problem{job="actorquorum", instance="a", kind="withdrawn"}', values: 1x70 }
      - { series: 'actorquorum_problem{job="actorquorum", instance="a", kind="corrupt"}', values: 1x70 }
      - { series: 'actorquorum_problem{job="actorquorum", instance="a", kind="certificate-expiring"}', values: 1x70 }
      - { series: 'actorquorum_problem{job="actorquorum", instance="a", kind="upgrade-unfinished"}', values: 1x70 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - { labels: '{alertname="ActorQuorumNoSpareVoter"}', value: 1 }
          - { labels: '{alertname="ActorQuorumMemberOutOfService"}', value: 1 }
          - { labels: '{alertname="ActorQuorumCorrupt"}', value: 1 }
          - { labels: '{alertname="ActorQuorumCertificates"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing", kind="upgrade-unfinished"})
        eval_time: 61m
        exp_samples:
          - { labels: '{alertname="ActorQuorumMembersDiffer"}', value: 1 }

  - name: one disk is slow
    interval: 1m
    input_series:
      - { series: 'up{job="actorquorum", instance="a"}', values: 1x40 }
      - { series: 'actorquorum_problem{job="actorquorum", instance="a", kind="slow-flushes"}', values: 1x20 }
      - { series: 'actorquorum_problem{job="actorquorum", instance="b", kind="slow-flushes"}', values: 0x20 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="ActorQuorumSlowDisk", instance="a"}', value: 1 }

  - name: a member's errors count, but those of its clients do not
    interval: 1m
    input_series:
      - { series: 'up{job="actorquorum", instance="a"}', values: 1x40 }
      - { series: 'actorquorum_server_requests_total{job="actorquorum", instance="a", code="OK"}', values: 0+90x20 }
      - { series: 'actorquorum_server_requests_total{job="actorquorum", instance="a", code="Unavailable"}', values: 0+10x20 }
      - { series: 'actorquorum_server_requests_total{job="actorquorum", instance="b", code="NotFound"}', values: 0+100x20 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="ActorQuorumFailingCalls", instance="a"}', value: 1 }
