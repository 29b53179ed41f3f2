# Alert rules for waggle. Name this file in Prometheus' rule_files, or set the chart's monitoring.alerts.enabled.
# They expect one scrape job for each waggle cluster. See docs/guide/monitoring.md.
groups:
  - name: waggle
    rules:
      - alert: WaggleDown
        # A target is waggled if its job says so, or if it has reported waggle's metrics.
        expr: up == 0 and on (job, instance) (up{job=~".*waggle.*"} or max_over_time(waggle_swarms[6h]))
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "waggled on {{ $labels.instance }} does not answer."
          description: >-
            Container runtimes on this node pull from the registry; overlaybd, Hugging Face and S3 clients fail or wait.
            Read the daemon's log and restart it. If it runs, check that Prometheus can reach ops.bind.

      - alert: WaggleClusterSplit
        expr: waggle_members{state="alive"} < on (job) group_left count by (job) (waggle_members{state="alive"})
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} sees only {{ $value }} of the running nodes."
          description: >-
            Nodes that do not see each other download the same content twice.
            Run `waggle doctor` on this node. Check cluster.join, and that the cluster port is open for both TCP and UDP.

      - alert: WaggleWrongClusterKey
        expr: sum without (reason) (rate(waggle_gossip_dropped_total{reason=~"unknown_key|unauthenticated"}[5m])) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} keeps receiving packets with another cluster key or cluster name."
          description: >-
            The sender cannot join. Run `waggle doctor` on the nodes that `waggle members` does not list, and give them this
            cluster's key and cluster.name.

      - alert: WaggleClonedIdentity
        expr: max by (job) (waggle_cloned_identities) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Two nodes of {{ $labels.job }} use the same identity."
          description: >-
            A data directory was copied, probably in a disk image. `waggle doctor` names the nodes.
            On one of them, stop waggled, delete the file `identity` in node.data_dir, and start waggled again.

      - alert: WagglePaused
        expr: waggle_paused == 1
        for: 2h
        labels: { severity: info }
        annotations:
          summary: "{{ $labels.instance }} has been paused for over two hours."
          description: It shares nothing with its peers. End the pause if it is not needed; see `waggle pause --help`.

      - alert: WaggleUpstreamErrors
        expr: |
          sum without (code) (increase(waggle_upstream_requests_total{code=~"0|429|5.."}[15m])) > 5
          and
          sum without (code) (rate(waggle_upstream_requests_total{code=~"0|429|5.."}[15m]))
            > 0.2 * sum without (code) (rate(waggle_upstream_requests_total[15m]))
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Over 20% of the upstream requests of {{ $labels.instance }} fail or are throttled."
          description: >-
            Content that no node holds may be unavailable. Run `waggle doctor` on this node to see which upstream fails and why.
            If it answers 429, configure a credential with a higher rate limit.

      - alert: WaggleClientsFallBack
        expr: |
          increase(waggle_fallbacks_total[15m]) > 5
          and
          rate(waggle_fallbacks_total[15m]) > 0.1 * sum without (protocol, code) (rate(waggle_requests_total[15m]))
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Over 10% of the requests to {{ $labels.instance }} bypass waggle."
          description: >-
            These clients download from upstream themselves. `waggle events` on this node names the content, and
            `waggle explain` gives the cause. With mirror.on_miss set to not_found this is expected.

      - alert: WaggleDownloadsFail
        expr: |
          sum without (outcome) (increase(waggle_downloads_total{outcome="failed"}[15m])) > 3
          and
          sum without (outcome) (rate(waggle_downloads_total{outcome="failed"}[15m]))
            > 0.1 * sum without (outcome) (rate(waggle_downloads_total[15m]))
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Over 10% of the downloads on {{ $labels.instance }} fail."
          description: The node's log and web page name the content and the cause of each failure. Start with `waggle doctor`.

      - alert: WaggleSlowResponses
        expr: histogram_quantile(0.9, rate(waggle_first_byte_seconds_bucket[10m])) > 4
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "One in ten {{ $labels.protocol }} requests to {{ $labels.instance }} waits over 4 s for its first byte."
          description: >-
            Run `waggle top` on this node to see which source is slow, and `waggle bench net` to measure the links to its peers.
            Check transfer.max_download and transfer.max_upload.

      - alert: WaggleCorruptDownload
        expr: increase(waggle_chunk_verify_failures_total{source=~"peer|upstream"}[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} received data that failed verification (source: {{ $labels.source }})."
          description: >-
            The data was discarded. The node's log names the blob and the sender. Run `waggle verify` on a peer that sent it;
            for upstream, check the registry and any proxy in between.

      - alert: WaggleCorruptCache
        expr: increase(waggle_chunk_verify_failures_total{source="disk"}[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: "A cached blob on {{ $labels.instance }} is corrupt."
          description: >-
            The node does not serve that copy. Run `waggle verify` there to check the other blobs, and look for disk errors in the
            kernel's log.

      - alert: WaggleDiskUnusable
        expr: waggle_disk_state{state!="healthy"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} is {{ $labels.state }}."
          description: The node caches nothing new, and streams from its peers. Run `waggle doctor` there.

      # A node with no working disk has WaggleDiskUnusable instead. `state` is dropped, so that a change of it resets nothing.
      - alert: WaggleCacheDiskDown
        expr: |
          max without (state) (waggle_cache_disk_state{state!~"healthy|full"}) == 1
          unless ignoring (disk, state) waggle_disk_state{state="healthy"} == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The disk {{ $labels.disk }} of {{ $labels.instance }} is missing, failed, hung or read-only."
          description: >-
            The node uses its other disks. Run `waggle doctor` there, and look for disk errors in the kernel's log. Then mount or
            replace the disk, or remove it from cache.disks.

      - alert: WagglePeerBanned
        expr: increase(waggle_peer_bans_total[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} banned a peer for wrong data or malformed messages."
          description: >-
            The node's log names the peer. Check that machine's memory and disk. If it may be compromised, remove it and change
            the cluster key.

      - alert: WaggleCacheTooSmall
        expr: |
          sum without (protocol, source) (increase(waggle_bytes_total{source!="local"}[1h]))
            > sum without (store) (waggle_cache_bytes{store="waggle"})
          and
          sum without (reason) (increase(waggle_cache_evictions_total[1h])) > 0
        for: 2h
        labels: { severity: info }
        annotations:
          summary: "{{ $labels.instance }} downloads more each hour than its cache holds."
          description: >-
            Content is evicted before it can be used again. Raise cache.max_bytes, free disk space, or pin what must stay with
            `waggle warm --pin`.

      # Each node reports the next three figures for the whole cluster. The worst view counts, among nodes that have the table.
      - alert: WaggleObjectsLost
        expr: max by (job) (waggle_objects_lost and waggle_objects_synced == 1) > 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} objects in the local buckets of {{ $labels.job }} have no good copy on a live node."
          description: >-
            Run `waggle objects status` and `waggle members`. Bring back the nodes that are down or cut off, and do not wipe their
            data directories. If no copy is left, write these objects again or delete them.

      - alert: WaggleObjectsUnderReplicated
        expr: max by (job) ((waggle_objects_under_replicated - waggle_objects_lost) and waggle_objects_synced == 1) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} objects in the local buckets of {{ $labels.job }} have too few copies."
          description: >-
            Remove no node until this ends. Run `waggle objects status`. Repair needs objects.replicas live nodes that are not
            draining and have room.

      - alert: WaggleObjectsMisplaced
        expr: max by (job) (waggle_objects_misplaced and waggle_objects_synced == 1) > 0
        for: 2h
        labels: { severity: info }
        annotations:
          summary: "The copies of {{ $value }} objects in the local buckets of {{ $labels.job }} are badly placed."
          description: >-
            They are in too few zones, or there are too many of them. Run `waggle objects status`, and check that each zone has a
            live node with room.

      - alert: WaggleObjectsUnavailable
        # A node that reaches no member is never synced. That matters only in a cluster that stores objects.
        expr: waggle_objects_synced == 0 and on (job) max_over_time(waggle_replica_bytes[6h]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has no usable table of local buckets and answers 503 for them."
          description: Run `waggle doctor` on this node, and check that it reaches the other members.

      - alert: WaggleReplicasDamaged
        expr: waggle_replicas_damaged > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} damaged or missing replicas that are not repaired yet."
          description: >-
            Do not delete them: their good chunks may be the last ones. Bring back any node that is down, and look for disk errors in
            this node's kernel log. If the disk is failing, drain the node.

      - alert: WaggleBypassed
        expr: waggle_runtime_bypassed == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Image pulls on {{ $labels.instance }} bypass waggle."
          description: The pod's event P2PBypassed and its log say what to change in containerd's configuration.
