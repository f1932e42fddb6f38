# Alert rules for /metrics of Atoll's servers and sentinels. Name this file under `rule_files` in prometheus.yml.
#
# Only Atoll has `atoll_build_info`. The rules use it to exclude servers that redis_exporter watches.
groups:
  - name: atoll-nodes
    rules:
      # Covers all targets of jobs with "atoll" in their name, and other targets that answered as Atoll in the last day.
      - alert: AtollDown
        expr: |
          up{job=~"(?i).*atoll.*"} == 0
          or (up == 0 and on (job, instance) last_over_time(atoll_build_info[1d]))
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: >-
            Restart the node, and read the end of its log. If it runs, check the network, http-bind and the password of
            the scrape. The Targets page of Prometheus shows the error.

      - alert: AtollNotReady
        expr: atoll_ready == 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is not ready for clients"
          description: Request /readyz on the node's HTTP port to see the reason.

      - alert: AtollRestartsOften
        expr: changes(redis_start_time_seconds[30m]) >= 3 and on (job, instance) atoll_build_info
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has started {{ $value }} times in 30 minutes"
          description: Look for a crash report in its log, and for "Out of memory" in the kernel log.

      - alert: AtollConnectionsNearLimit
        expr: redis_connected_clients / redis_config_maxclients > 0.9 and on (job, instance) atoll_build_info
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its connections"
          description: Use CLIENT LIST to find what opens the connections, or raise maxclients and the open file limit.

      - alert: AtollRejectsConnections
        expr: increase(redis_rejected_connections_total[5m]) > 0 and on (job, instance) atoll_build_info
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} rejects connections"
          description: >-
            If it has reached maxclients, close idle connections or raise that limit. Otherwise protected mode refuses
            clients on other machines: set a password.

      - alert: AtollProcessorBusy
        expr: |
          rate(redis_cpu_user_main_thread_seconds_total[5m]) + rate(redis_cpu_sys_main_thread_seconds_total[5m]) > 0.9
          and on (job, instance) atoll_build_info
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of one CPU core"
          description: One thread runs all commands. Look for slow ones with SLOWLOG GET, or add a shard.

      - alert: AtollCertificateExpiresSoon
        expr: 2 * 86400 <= atoll_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: "The {{ $labels.use }} certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: Replace the certificate files, and reload them by setting tls-cert-file again with CONFIG SET.

      - alert: AtollCertificateExpires
        expr: atoll_tls_certificate_expiry_timestamp_seconds - time() < 2 * 86400
        labels: { severity: critical }
        annotations:
          summary: "The {{ $labels.use }} certificate of {{ $labels.instance }} expires within two days, or has expired"
          description: Renew the certificate now. Clients and other nodes refuse an expired certificate.

  - name: atoll-memory
    rules:
      # A cache that evicts keys is meant to be full.
      - alert: AtollMemoryNearCeiling
        expr: |
          redis_memory_used_bytes / (redis_memory_max_bytes > 0) > 0.9
          and on (job, instance) redis_instance_info{maxmemory_policy="noeviction"}
          and on (job, instance) atoll_build_info
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory limit"
          description: >-
            At the limit, the node refuses writes. Delete keys, add a shard, or choose a maxmemory-policy that evicts.
            Raise maxmemory only if the machines of all copies have the memory for it.

      - alert: AtollSamplesHidden
        expr: atoll_hidden_series > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} hides samples of {{ $value }} time series, and will delete them within a day"
          description: >-
            A clock has jumped, or a retention was shortened. INFO hidden-series shows the commands that bring the
            samples back, or delete them now.

      # The series begins with the first error, which `increase` does not see.
      - alert: AtollOutOfMemory
        expr: |
          (
            increase(redis_errors_total{err="OOM"}[5m]) > 0
            or (redis_errors_total{err="OOM"} unless redis_errors_total{err="OOM"} offset 5m)
          )
          and on (job, instance) atoll_build_info offset 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} refuses commands for lack of memory"
          description: >-
            Delete keys, or add a shard. Raise maxmemory only if the machines of all copies have the memory for it.
            A policy that begins with "volatile" evicts only keys that have an expiry time.

  - name: atoll-persistence
    rules:
      - alert: AtollSaveFailed
        expr: redis_rdb_last_bgsave_status == 0 and on (job, instance) atoll_build_info
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot save its data"
          description: >-
            The node may refuse writes until a save succeeds. Its log gives the reason, usually a full disk. Repair that, then
            send BGSAVE.

      - alert: AtollSaveOld
        expr: |
          time() - redis_rdb_last_save_timestamp_seconds > 86400
          and redis_rdb_changes_since_last_save > 0 and redis_aof_enabled == 0 and atoll_save_points > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has unsaved changes, and its last save was {{ $value | humanizeDuration }} ago"
          description: A crash would lose these changes. Send BGSAVE, and add a low-threshold save point, such as "3600 1".

      - alert: AtollAppendOnlyWriteFailed
        expr: redis_aof_last_write_status == 0 and on (job, instance) atoll_build_info
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot write its append-only file"
          description: The node refuses writes until the file is writable. Its log gives the reason, usually a full disk.

      - alert: AtollAppendOnlyRewriteFailed
        expr: |
          redis_aof_last_bgrewrite_status == 0 and redis_aof_enabled == 1 and on (job, instance) atoll_build_info
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot rewrite its append-only file"
          description: The file keeps growing. Make room on the disk for a second copy of the data, then send BGREWRITEAOF.

      - alert: AtollDiskSlow
        expr: increase(redis_aof_delayed_fsync[10m]) > 5 and on (job, instance) atoll_build_info
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} is too slow for its append-only file"
          description: Writes are waiting for the disk. Find what else uses the disk, or move the data to a faster one.

      # Damage that the node repairs at once raises no alert, unless it keeps happening.
      - alert: AtollFileCheckFails
        expr: atoll_file_check_damaged_files + atoll_file_check_bad_disk + atoll_file_check_overdue > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The files of {{ $labels.instance }} are damaged, keep getting damaged, or cannot be checked"
          description: Run "atoll verify", which names the cause and tries a repair. Replace a disk that keeps damaging files.

  - name: atoll-replication
    rules:
      # A server that never had replicas raises no alert, and neither does a cluster without replicas or a site of one box.
      - alert: AtollPrimaryWithoutReplica
        expr: |
          redis_connected_slaves == 0
          and on (job, instance) redis_instance_info{role="master"}
          and on (job, instance) atoll_build_info
          and on (job, instance) (
            max_over_time(redis_connected_slaves[1d]) > 0
            or last_over_time(redis_slave_info[1d])
            or (redis_cluster_known_nodes > redis_cluster_size and on (job, instance) redis_db_keys > 0)
          )
          unless on (job, instance) atoll_site_note{code="one-box"}
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The primary {{ $labels.instance }} has no replica"
          description: No node can take over if this primary fails. Start its replica again, or add one.

      - alert: AtollReplicaLinkDown
        expr: redis_master_link_up == 0 and on (job, instance) atoll_build_info
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is not in sync with its primary {{ $labels.master_host }}:{{ $labels.master_port }}"
          description: >-
            The replica's data is becoming stale. Check that the primary is running. The replica's log gives the reason, such as a wrong
            masterauth.

      - alert: AtollReplicaLags
        expr: redis_connected_slave_lag_seconds{slave_state="online"} > 10 and on (job, instance) atoll_build_info
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The replica {{ $labels.slave_ip }}:{{ $labels.slave_port }} has not answered {{ $labels.instance }} for {{ $value }} s"
          description: A failover would lose the latest writes. Check the replica's processor, disk and network.

      # A replica that answers may still be behind. This compares its offset with the primary's offset a minute ago.
      - alert: AtollReplicaBehind
        expr: |
          redis_connected_slave_offset_bytes{slave_state="online"}
          < on (job, instance) group_left () redis_master_repl_offset offset 1m
          and on (job, instance) atoll_build_info
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The replica {{ $labels.slave_ip }}:{{ $labels.slave_port }} is more than a minute behind {{ $labels.instance }}"
          description: Writes arrive faster than the replica applies them. Give it a faster machine or network, or add a shard.

      - alert: AtollFullSynchronizationsRepeat
        expr: |
          increase(redis_replica_resyncs_full[1h]) > 3 * clamp_min(redis_connected_slaves, 1)
          and on (job, instance) atoll_build_info
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} keeps repeating full synchronizations with its replicas"
          description: The primary's log says why replicas disconnect. Raise repl-backlog-size, or client-output-buffer-limit for replicas.

      - alert: AtollComparisonFails
        expr: atoll_compare_differing_nodes + atoll_compare_overdue > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The copies in the shard of {{ $labels.instance }} differ, or could not be compared for two days"
          description: Run "atoll verify". It names some of the keys that differ, and says how to keep either version.

  - name: atoll-cluster
    rules:
      - alert: AtollClusterDown
        expr: redis_cluster_state == 0 and on (job, instance) atoll_build_info
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} reports that the cluster is down"
          description: >-
            The node refuses commands, because slots have no working primary or it cannot reach most primaries. Start the
            nodes that are down. "atoll cluster check" shows what is missing.

      # With cluster-require-full-coverage no, the cluster stays up without these slots.
      - alert: AtollSlotsNotServed
        expr: 16384 - redis_cluster_slots_ok > 0 and redis_cluster_state == 1 and on (job, instance) atoll_build_info
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} sees {{ $value }} slots without a working primary"
          description: >-
            The keys in these slots are unavailable. Start their primary, or send CLUSTER FAILOVER FORCE to its replica.
            "atoll cluster fix" assigns slots that have no owner.

      # A node with a wrong secret tries again and again. A single port scan does not last so long.
      - alert: AtollBusRefusesLinks
        expr: increase(atoll_bus_links_refused_total[5m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} keeps refusing links on its cluster bus"
          description: >-
            The node's log names the refused address. If that is one of your nodes, compare cluster_bus_secret_fingerprints in
            CLUSTER INFO of both. Otherwise close the bus port to that address.

      # A failover takes seconds.
      - alert: AtollSiteDown
        expr: atoll_site_health{level="down"} == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} reports that the site is down"
          description: Some or all slots refuse writes. Run "atoll status" on that box for the reason and any command that helps.

      # A reboot or a repair by the keeper takes minutes. A brief "down" does not reset the alert's timer.
      - alert: AtollSiteAtRisk
        expr: |
          atoll_site_health{level="healthy"} == 0
          unless on (job, instance) min_over_time(atoll_site_health{level="down"}[2m]) == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The site has been at risk for 10 minutes, says {{ $labels.instance }}"
          description: >-
            The loss of one more box may stop the site, or lose data. "atoll status" on that box gives the reason, and says what
            the keeper is doing.

      - alert: AtollBackupOverdue
        expr: atoll_backup_state{state="overdue"} == 1
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "The site's backup is overdue, says {{ $labels.instance }}"
          description: '"atoll status" shows the age of the last successful backup, and why there is no newer one.'

      - alert: AtollBackupFails
        expr: atoll_backup_failure == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The site's backups are failing, says {{ $labels.instance }}"
          description: "{{ $labels.reason }}."

      # Network links fail often, so only a long outage counts. With nothing to send, an uplink that is offline has no lag.
      - alert: AtollUplinkBehind
        expr: |
          atoll_uplink_lag_seconds > 3600
          or (atoll_uplink_state_seconds > 3600 and ignoring (state) atoll_uplink_state{state="offline"} == 1)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The uplink has been behind or offline for {{ $value | humanizeDuration }}, says {{ $labels.instance }}"
          description: >-
            The field uplink_reason of INFO says why it is offline. If it is only behind, the network or the rate limit
            is too slow for the data. Data that the site trims before it is sent is lost.

      - alert: AtollUplinkFails
        expr: sum without (state) (atoll_uplink_state{state=~"failing|stopped"}) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The uplink is failing or has stopped, says {{ $labels.instance }}"
          description: >-
            The field uplink_reason of INFO says why. If you have stopped "atoll uplink" for good, send UPLINK FORGET to
            this node.

      - alert: AtollUplinkWarns
        expr: atoll_uplink_warnings > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The uplink has warnings, says {{ $labels.instance }}"
          description: >-
            The data at the centre may differ from what you expect. While the uplink is current or behind, the field
            uplink_reason of INFO shows the first warning.

      # A restarted uplink counts its old losses again, so the count is compared with its maximum an hour ago.
      - alert: AtollUplinkLostData
        expr: |
          atoll_uplink_lost
          - (max_over_time(atoll_uplink_lost[15m] offset 1h) or min_over_time(atoll_uplink_lost[1h])) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} entries or samples were removed before they were sent, says {{ $labels.instance }}"
          description: Raise MAXLEN or RETENTION, so that the site keeps its data for as long as a network outage may last.

      - alert: AtollDurableWritesStopped
        expr: sum without (state) (atoll_durable_state{state=~"waiting|refusing"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} confirms no writes"
          description: The majority of the copies is missing or behind. cluster_durable_trouble in the node's INFO says what to do.

      # A box that is switched off, or a pause for maintenance, is harmless at first. The sum keeps the timer running
      # when the keeper changes between these states.
      - alert: AtollKeeperStalled
        expr: sum without (state) (atoll_keeper_state{state=~"forming|waiting|paused"}) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "The keeper of {{ $labels.instance }} has been waiting or paused for 30 minutes"
          description: >-
            Meanwhile nothing restores replicas and primaries. "atoll status" on a box says what it waits for, or which
            node has cluster-keeper-paused yes.

      - alert: AtollKeeperAbsent
        expr: atoll_keeper_state{state="absent"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The box process of {{ $labels.instance }} has stopped reporting"
          description: If the node exits, nothing will restart it. Read the box's log, and start "atoll up --join" again.

  # These need `http-sites-metrics yes` at the centre. An alert about a site has no label `instance`, so it is the same
  # alert after a failover of the centre.
  - name: atoll-centre
    rules:
      # Silence replaces a site's other conditions and ends their alerts. So the wait of ten minutes counts from the
      # start of any serious condition.
      - alert: AtollCentreSiteSilent
        expr: |
          max without (instance, condition) (atoll_centre_site_condition{condition="silent"})
          and max without (instance, condition) (
            max_over_time(atoll_centre_site_condition{condition!~"warning|behind|losing"}[5m] offset 10m)
          )
        labels: { severity: warning }
        annotations:
          summary: "The centre does not hear from the site {{ $labels.prefix }}"
          description: >-
            Check the site's network and power, and its login at the centre. "atoll sites" says when it last reported.

      # If the site then sends no verdict at all, the alert lasts until the one for its new condition fires. A single
      # scrape that said "down" is not enough for that.
      - alert: AtollCentreSiteDown
        expr: |
          max without (instance, condition) (atoll_centre_site_condition{condition=~"down|silent|stopped|no-record|unreadable"})
          and max without (instance, condition) (
            atoll_centre_site_condition{condition="down"}
            or count_over_time(atoll_centre_site_condition{condition="down"}[15m]) > 1
          )
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The site {{ $labels.prefix }} reports that it is down"
          description: >-
            "atoll sites" gives the cause, and "atoll status" at the site says what to do.

      - alert: AtollCentreSiteAtRisk
        expr: max without (instance, condition) (atoll_centre_site_condition{condition="at-risk"})
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The site {{ $labels.prefix }} reports that it is at risk"
          description: >-
            "atoll sites" gives the cause, and "atoll status" at the site says what to do.

      - alert: AtollCentreSiteBehind
        expr: max without (instance, condition) (atoll_centre_site_condition{condition="behind"})
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The site {{ $labels.prefix }} has been behind for more than an hour"
          description: >-
            The network or the rate limit may be too slow for the data. Data that the site trims before it is sent is lost.

      - alert: AtollCentreSiteLostData
        expr: max without (instance, condition) (atoll_centre_site_condition{condition="losing"})
        labels: { severity: warning }
        annotations:
          summary: "The site {{ $labels.prefix }} has lost data within the last day"
          description: >-
            Raise MAXLEN or RETENTION at the site, and check that the centre evicts no keys.

      - alert: AtollCentreSiteFails
        expr: max without (instance, condition) (atoll_centre_site_condition{condition=~"failing|stopped"})
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The uplink of the site {{ $labels.prefix }} is failing or has stopped"
          description: >-
            "atoll sites" gives the cause, and the log of the uplink has the details.

      - alert: AtollCentreSiteWarns
        expr: max without (instance, condition) (atoll_centre_site_condition{condition="warning"})
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The uplink of the site {{ $labels.prefix }} has a warning"
          description: >-
            A new limit may be deleting history, or a pattern may match no key. "atoll sites" gives the cause.

      - alert: AtollCentreSiteNoRecord
        expr: max without (instance, condition) (atoll_centre_site_condition{condition="no-record"})
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The site {{ $labels.prefix }} has no status record, so its state is unknown"
          description: >-
            Check that its uplink runs, and that the centre evicts no keys.

      - alert: AtollCentreSiteUnreadable
        expr: max without (instance, condition) (atoll_centre_site_condition{condition="unreadable"})
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The status record of the site {{ $labels.prefix }} is invalid"
          description: >-
            The state of the site is unknown. Find out what else writes to its record, and delete the record.

      - alert: AtollCentreListIncomplete
        expr: atoll_centre_sites_complete == 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Sites may be missing from the metrics of {{ $labels.instance }}"
          description: >-
            Missing sites raise no alerts. If Prometheus logs in as an ACL user, give that user +hmget and
            %R~*atoll-uplink:status. Otherwise, "atoll sites" says why the list is incomplete.

  - name: atoll-sentinel
    rules:
      # The labels that are left out change with the state, which would reset the alert's timer.
      - alert: AtollSentinelPrimaryDown
        expr: |
          min without (master_status, master_address) (redis_sentinel_master_status) == 0
          and on (job, instance) atoll_build_info
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The primary of {{ $labels.master_name }} is down and has not been replaced, says {{ $labels.instance }}"
          description: Start the primary. The sentinel's log says why no failover has happened.

      - alert: AtollSentinelNoQuorum
        expr: |
          min without (message) (redis_sentinel_master_ckquorum_status) == 0 and on (job, instance) atoll_build_info
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} reaches too few sentinels to fail {{ $labels.master_name }} over"
          description: Start the other sentinels. If some are gone for good, send SENTINEL RESET to each of the rest.

      - alert: AtollSentinelPeerDown
        expr: |
          redis_sentinel_master_sentinels - redis_sentinel_master_ok_sentinels > 0 and on (job, instance) atoll_build_info
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot reach {{ $value }} of the sentinels of {{ $labels.master_name }}"
          description: SENTINEL SENTINELS shows which are unreachable. Start them, or send SENTINEL RESET if they are gone for good.

      - alert: AtollSentinelNoReplica
        expr: redis_sentinel_master_ok_slaves == 0 and on (job, instance) atoll_build_info
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} knows no working replica of {{ $labels.master_name }}"
          description: No server can take over if the primary fails. Start a replica.

      - alert: AtollSentinelTilt
        expr: redis_sentinel_tilt == 1 and on (job, instance) atoll_build_info
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is in TILT mode, and starts no failover"
          description: The sentinel process keeps stalling. Check the load, the disk and the clock of its machine.
