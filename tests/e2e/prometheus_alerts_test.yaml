# `promtool test rules`: each scenario lists all the alerts that fire in it. cases/operations/monitoring.py runs this file.
rule_files: [../../deploy/helm/waggle/files/prometheus-alerts.yaml]
evaluation_interval: 5m
tests:
  - name: a busy cluster with a short restart, a short pause and a few errors
    interval: 5m
    input_series:
      - { series: 'up{job="waggle", instance="n1"}', values: 1x48 }
      - { series: 'up{job="waggle", instance="n2"}', values: 1 1 0 1x45 }
      - { series: 'up{job="database", instance="db"}', values: 0x48 }
      - { series: 'waggle_swarms{job="waggle", instance="n1"}', values: 1x48 }
      - { series: 'waggle_members{job="waggle", instance="n1", state="alive"}', values: 2 2 1 2x45 }
      - { series: 'waggle_members{job="waggle", instance="n2", state="alive"}', values: 2x48 }
      - { series: 'waggle_members{job="waggle", instance="n2", state="faulty"}', values: 0x48 }
      - { series: 'waggle_members{job="another", instance="m1", state="alive"}', values: 1x48 }
      - { series: 'waggle_cloned_identities{job="waggle", instance="n1"}', values: 0x48 }
      - { series: 'waggle_paused{instance="n1"}', values: 1x12 0x35 }
      - { series: 'waggle_gossip_dropped_total{instance="n1", reason="unknown_key"}', values: 0 3x47 }
      - { series: 'waggle_gossip_dropped_total{instance="n1", reason="replay"}', values: 0+5x48 }
      - { series: 'waggle_upstream_requests_total{instance="n1", code="200"}', values: 0+100x48 }
      - { series: 'waggle_upstream_requests_total{instance="n1", code="404"}', values: 0+100x48 }
      - { series: 'waggle_upstream_requests_total{instance="n1", code="503"}', values: 0+10x48 }
      - { series: 'waggle_upstream_requests_total{instance="n2", code="0"}', values: 0+1x48 }
      - { series: 'waggle_requests_total{instance="n1", protocol="oci", code="200"}', values: 0+100x48 }
      - { series: 'waggle_fallbacks_total{instance="n1"}', values: 0+5x48 }
      - { series: 'waggle_downloads_total{instance="n1", outcome="completed"}', values: 0+100x48 }
      - { series: 'waggle_downloads_total{instance="n1", outcome="failed"}', values: 0+5x48 }
      - { series: 'waggle_first_byte_seconds_bucket{instance="n1", protocol="oci", le="4"}', values: 0+95x48 }
      - { series: 'waggle_first_byte_seconds_bucket{instance="n1", protocol="oci", le="8"}', values: 0+100x48 }
      - { series: 'waggle_first_byte_seconds_bucket{instance="n1", protocol="oci", le="+Inf"}', values: 0+100x48 }
      - { series: 'waggle_chunk_verify_failures_total{instance="n1", source="peer"}', values: 2x48 }
      - { series: 'waggle_chunk_verify_failures_total{instance="n1", source="disk"}', values: 0x48 }
      - { series: 'waggle_peer_bans_total{instance="n1"}', values: 0x48 }
      - { series: 'waggle_bytes_total{instance="n1", protocol="oci", source="local"}', values: 0+9000x48 }
      - { series: 'waggle_bytes_total{instance="n1", protocol="oci", source="peer"}', values: 0+10x48 }
      - { series: 'waggle_cache_bytes{instance="n1", store="waggle"}', values: 1000x48 }
      - { series: 'waggle_cache_evictions_total{instance="n1", reason="quota"}', values: 0+1x48 }
    promql_expr_test:
      - { expr: 'max_over_time(ALERTS{alertstate="firing"}[4h])', eval_time: 4h, exp_samples: [] }

  - name: a node stops answering under a job of any name, and another never answered
    interval: 5m
    input_series:
      - { series: 'up{job="pods", instance="n1"}', values: '1 0x6' }
      - { series: 'waggle_swarms{job="pods", instance="n1"}', values: '0' }
      - { series: 'up{job="pods", instance="db"}', values: '0x7' }
      - { series: 'up{job="waggle/waggle", instance="n2"}', values: '0x7' }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="WaggleDown", instance="n1"}', value: 1 }
          - { labels: '{alertname="WaggleDown", instance="n2"}', value: 1 }

  - name: one of three nodes is cut off, and the others still see it
    interval: 5m
    input_series:
      - { series: 'waggle_members{job="waggle", instance="n1", state="alive"}', values: '1x6' }
      - { series: 'waggle_members{job="waggle", instance="n2", state="alive"}', values: '3x6' }
      - { series: 'waggle_members{job="waggle", instance="n3", state="alive"}', values: '3x6' }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="WaggleClusterSplit", instance="n1"}', value: 1 }

  - name: a node with another key keeps trying to join
    interval: 1m
    input_series:
      - { series: 'waggle_gossip_dropped_total{instance="n1", reason="unknown_key"}', values: '0+60x30' }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="WaggleWrongClusterKey", instance="n1"}', value: 1 }

  - name: two nodes share an identity
    interval: 5m
    input_series:
      - { series: 'waggle_cloned_identities{job="waggle", instance="n1"}', values: '1x6' }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="WaggleClonedIdentity"}', value: 1 }

  - name: a pause is forgotten
    interval: 5m
    input_series:
      - { series: 'waggle_paused{instance="n1"}', values: '1x36' }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 3h
        exp_samples:
          - { labels: '{alertname="WagglePaused", instance="n1"}', value: 1 }

  - name: a disk hangs
    interval: 1m
    input_series:
      - { series: 'waggle_disk_state{instance="n1", state="hung"}', values: '1x10' }
      - { series: 'waggle_disk_state{instance="n2", state="healthy"}', values: '1x10' }
      - { series: 'waggle_disk_state{instance="n2", state="hung"}', values: '0x10' }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - { labels: '{alertname="WaggleDiskUnusable", instance="n1"}', value: 1 }

  - name: one of several disks hangs and then fails, one is full, and another node has no disk left
    interval: 1m
    input_series:
      - { series: 'waggle_disk_state{instance="n1", state="healthy"}', values: '1x10' }
      - { series: 'waggle_cache_disk_state{instance="n1", disk="/a", state="hung"}', values: '1x4 0x5' }
      - { series: 'waggle_cache_disk_state{instance="n1", disk="/a", state="failed"}', values: '0x4 1x5' }
      - { series: 'waggle_cache_disk_state{instance="n1", disk="/b", state="full"}', values: '1x10' }
      - { series: 'waggle_cache_disk_state{instance="n1", disk="/c", state="healthy"}', values: '1x10' }
      - { series: 'waggle_cache_disk_state{instance="n1", disk="/c", state="missing"}', values: '0x10' }
      - { series: 'waggle_disk_state{instance="n2", state="healthy"}', values: '0x10' }
      - { series: 'waggle_disk_state{instance="n2", state="failed"}', values: '1x10' }
      - { series: 'waggle_cache_disk_state{instance="n2", disk="/a", state="failed"}', values: '1x10' }
    promql_expr_test:
      - expr: count by (alertname, instance, disk) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - { labels: '{alertname="WaggleCacheDiskDown", instance="n1", disk="/a"}', value: 1 }
          - { labels: '{alertname="WaggleDiskUnusable", instance="n2"}', value: 1 }

  - name: a registry throttles a third of the requests
    interval: 5m
    input_series:
      - { series: 'waggle_upstream_requests_total{instance="n1", code="200"}', values: '0+20x9' }
      - { series: 'waggle_upstream_requests_total{instance="n1", code="429"}', values: '0+10x9' }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples:
          - { labels: '{alertname="WaggleUpstreamErrors", instance="n1"}', value: 1 }

  - name: a fifth of the clients fall back
    interval: 5m
    input_series:
      - { series: 'waggle_requests_total{instance="n1", protocol="oci", code="200"}', values: '0+40x9' }
      - { series: 'waggle_requests_total{instance="n1", protocol="oci", code="404"}', values: '0+10x9' }
      - { series: 'waggle_fallbacks_total{instance="n1"}', values: '0+10x9' }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples:
          - { labels: '{alertname="WaggleClientsFallBack", instance="n1"}', value: 1 }

  - name: a fifth of the downloads fail
    interval: 5m
    input_series:
      - { series: 'waggle_downloads_total{instance="n1", outcome="completed"}', values: '0+20x9' }
      - { series: 'waggle_downloads_total{instance="n1", outcome="failed"}', values: '0+5x9' }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples:
          - { labels: '{alertname="WaggleDownloadsFail", instance="n1"}', value: 1 }

  - name: half of the responses start after 4 s
    interval: 5m
    input_series:
      - { series: 'waggle_first_byte_seconds_bucket{instance="n1", protocol="oci", le="4"}', values: '0+5x9' }
      - { series: 'waggle_first_byte_seconds_bucket{instance="n1", protocol="oci", le="8"}', values: '0+10x9' }
      - { series: 'waggle_first_byte_seconds_bucket{instance="n1", protocol="oci", le="+Inf"}', values: '0+10x9' }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples:
          - { labels: '{alertname="WaggleSlowResponses", instance="n1"}', value: 1 }

  - name: a peer sends one wrong chunk, and so does a registry
    interval: 5m
    input_series:
      - { series: 'waggle_chunk_verify_failures_total{instance="n1", source="peer"}', values: '0 1x5' }
      - { series: 'waggle_chunk_verify_failures_total{instance="n2", source="upstream"}', values: '0 1x5' }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="WaggleCorruptDownload", instance="n1"}', value: 1 }
          - { labels: '{alertname="WaggleCorruptDownload", instance="n2"}', value: 1 }

  - name: a blob is damaged on disk
    interval: 5m
    input_series:
      - { series: 'waggle_chunk_verify_failures_total{instance="n1", source="disk"}', values: '0 1x5' }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="WaggleCorruptCache", instance="n1"}', value: 1 }

  - name: a peer is banned
    interval: 5m
    input_series:
      - { series: 'waggle_peer_bans_total{instance="n1"}', values: '0 1x5' }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="WagglePeerBanned", instance="n1"}', value: 1 }

  - name: the cache turns over twice an hour
    interval: 5m
    input_series:
      - { series: 'waggle_bytes_total{instance="n1", protocol="oci", source="peer"}', values: '0+200x48' }
      - { series: 'waggle_cache_bytes{instance="n1", store="waggle"}', values: '1200x48' }
      - { series: 'waggle_cache_evictions_total{instance="n1", reason="quota"}', values: '0+1x48' }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 4h
        exp_samples:
          - { labels: '{alertname="WaggleCacheTooSmall", instance="n1"}', value: 1 }

  - name: local buckets during a restart, a repair and a repaired replica
    interval: 5m
    input_series:
      - { series: 'waggle_objects_synced{job="waggle", instance="n1"}', values: '1x36' }
      - { series: 'waggle_objects_synced{job="waggle", instance="n2"}', values: '1 0 1x34' }
      - { series: 'waggle_objects_lost{job="waggle", instance="n1"}', values: '0 4 0x34' }
      - { series: 'waggle_objects_under_replicated{job="waggle", instance="n1"}', values: '0 90 60 30 10 0x31' }
      - { series: 'waggle_objects_misplaced{job="waggle", instance="n1"}', values: '0 20x12 0x22' }
      - { series: 'waggle_replicas_damaged{job="waggle", instance="n1"}', values: '0 1 1 0x33' }
      - { series: 'waggle_replica_bytes{job="waggle", instance="n1"}', values: '1000x36' }
    promql_expr_test:
      - { expr: 'max_over_time(ALERTS{alertstate="firing"}[3h])', eval_time: 3h, exp_samples: [] }

  - name: a node reaches no member in a cluster without local buckets
    interval: 5m
    input_series:
      - { series: 'waggle_objects_synced{job="waggle", instance="n1"}', values: '0x12' }
      - { series: 'waggle_replica_bytes{job="waggle", instance="n1"}', values: '0x12' }
      - { series: 'waggle_replica_bytes{job="another", instance="m1"}', values: '1000x12' }
    promql_expr_test:
      - { expr: 'max_over_time(ALERTS{alertstate="firing"}[1h])', eval_time: 1h, exp_samples: [] }

  - name: a node without a usable table reports losses that nobody else sees
    interval: 5m
    input_series:
      - { series: 'waggle_objects_synced{job="waggle", instance="n1"}', values: '0x36' }
      - { series: 'waggle_objects_lost{job="waggle", instance="n1"}', values: '5x36' }
      - { series: 'waggle_objects_under_replicated{job="waggle", instance="n1"}', values: '9x36' }
      - { series: 'waggle_objects_misplaced{job="waggle", instance="n1"}', values: '2x36' }
      - { series: 'waggle_replica_bytes{job="waggle", instance="n1"}', values: '0x36' }
      - { series: 'waggle_objects_synced{job="waggle", instance="n2"}', values: '1x36' }
      - { series: 'waggle_objects_lost{job="waggle", instance="n2"}', values: '0x36' }
      - { series: 'waggle_replica_bytes{job="waggle", instance="n2"}', values: '1000x36' }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 3h
        exp_samples:
          - { labels: '{alertname="WaggleObjectsUnavailable", instance="n1"}', value: 1 }

  - name: objects are lost, and one node with an empty table does not know
    interval: 5m
    input_series:
      - { series: 'waggle_objects_synced{job="waggle", instance="n1"}', values: '1x9' }
      - { series: 'waggle_objects_lost{job="waggle", instance="n1"}', values: '3x9' }
      - { series: 'waggle_objects_under_replicated{job="waggle", instance="n1"}', values: '3x9' }
      - { series: 'waggle_objects_synced{job="waggle", instance="n2"}', values: '1x9' }
      - { series: 'waggle_objects_lost{job="waggle", instance="n2"}', values: '3x9' }
      - { series: 'waggle_objects_under_replicated{job="waggle", instance="n2"}', values: '3x9' }
      - { series: 'waggle_objects_synced{job="waggle", instance="n3"}', values: '1x9' }
      - { series: 'waggle_objects_lost{job="waggle", instance="n3"}', values: '0x9' }
      - { series: 'waggle_objects_under_replicated{job="waggle", instance="n3"}', values: '0x9' }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples:
          - { labels: '{alertname="WaggleObjectsLost", job="waggle"}', value: 1 }

  - name: no node has room for the missing copies
    interval: 5m
    input_series:
      - { series: 'waggle_objects_synced{job="waggle", instance="n1"}', values: '1x9' }
      - { series: 'waggle_objects_lost{job="waggle", instance="n1"}', values: '0x9' }
      - { series: 'waggle_objects_under_replicated{job="waggle", instance="n1"}', values: '40x9' }
      - { series: 'waggle_objects_synced{job="waggle", instance="n2"}', values: '1x9' }
      - { series: 'waggle_objects_lost{job="waggle", instance="n2"}', values: '0x9' }
      - { series: 'waggle_objects_under_replicated{job="waggle", instance="n2"}', values: '40x9' }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 45m
        exp_samples:
          - { labels: '{alertname="WaggleObjectsUnderReplicated", job="waggle"}', value: 1 }

  - name: copies stay in one zone
    interval: 5m
    input_series:
      - { series: 'waggle_objects_synced{job="waggle", instance="n1"}', values: '1x36' }
      - { series: 'waggle_objects_misplaced{job="waggle", instance="n1"}', values: '7x36' }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 3h
        exp_samples:
          - { labels: '{alertname="WaggleObjectsMisplaced", job="waggle"}', value: 1 }

  - name: a damaged replica cannot be repaired
    interval: 5m
    input_series:
      - { series: 'waggle_replicas_damaged{job="waggle", instance="n1"}', values: '1x6' }
      - { series: 'waggle_replicas_damaged{job="waggle", instance="n2"}', values: '0x6' }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="WaggleReplicasDamaged", instance="n1"}', value: 1 }

  - name: one node's containerd does not use waggle
    interval: 5m
    input_series:
      - { series: 'waggle_runtime_bypassed{job="waggle", instance="n1"}', values: '1x6' }
      - { series: 'waggle_runtime_bypassed{job="waggle", instance="n2"}', values: '1 0x5' }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="WaggleBypassed", instance="n1"}', value: 1 }
