openapi: 3.0.3
info:
  title: waggled ops API
  version: 0.1.0
  license: { name: Apache-2.0, url: "https://www.apache.org/licenses/LICENSE-2.0" }
  description: >
    Health, metrics and the state of one node. Served on ops.bind (health and metrics to everyone, the rest to loopback
    unless ops.expose is all) and on the unix socket ops.socket, which alone takes the POST requests.
servers:
  - url: http://127.0.0.1:30004
paths:
  /livez:
    get:
      summary: The node's event loop answers. Echoes the nonce, so that a caller knows whose port it reached.
      operationId: livez
      parameters:
        - { name: nonce, in: query, required: false, schema: { type: string } }
      responses:
        "200": { description: alive, content: { text/plain: { schema: { type: string } } } }
  /readyz:
    get:
      summary: The content index is ready and the node is not draining.
      operationId: readyz
      responses:
        "200": { description: ready, content: { text/plain: { schema: { type: string } } } }
        "503": { description: not ready, content: { text/plain: { schema: { type: string } } } }
  /metrics:
    get:
      summary: Prometheus text format. /metrics/prometheus is the same.
      operationId: metrics
      responses:
        "200": { description: metrics, content: { text/plain: { schema: { type: string } } } }
  /metrics/prometheus:
    get:
      summary: The same as /metrics.
      operationId: metricsPrometheus
      responses:
        "200": { description: metrics, content: { text/plain: { schema: { type: string } } } }
  /api/v1/status:
    get:
      summary: This node and its view of the cluster.
      operationId: status
      responses:
        "200": { description: status, content: { application/json: { schema: { $ref: "#/components/schemas/Status" } } } }
        "403": { $ref: "#/components/responses/Error" }
  /api/v1/doctor:
    get:
      summary: The node examines itself now; takes up to 6 s.
      operationId: doctor
      responses:
        "200": { description: findings, content: { application/json: { schema: { $ref: "#/components/schemas/DoctorReport" } } } }
        "403": { $ref: "#/components/responses/Error" }
  /api/v1/members:
    get:
      summary: Every member this node knows, the departed included.
      operationId: members
      responses:
        "200":
          description: members
          content:
            application/json:
              schema:
                type: object
                required: [members]
                properties: { members: { type: array, items: { $ref: "#/components/schemas/Member" } } }
        "403": { $ref: "#/components/responses/Error" }
  /api/v1/blobs:
    get:
      summary: Blobs on this node, complete and partial.
      operationId: blobs
      responses:
        "200":
          description: blobs
          content:
            application/json:
              schema:
                type: object
                required: [blobs]
                properties: { blobs: { type: array, items: { $ref: "#/components/schemas/Blob" } } }
        "403": { $ref: "#/components/responses/Error" }
  /api/v1/blobs/{digest}:
    get:
      summary: One blob, here and in the cluster.
      operationId: blob
      parameters:
        - { name: digest, in: path, required: true, schema: { type: string, pattern: "^sha(256:[0-9a-f]{64}|512:[0-9a-f]{128})$" } }
      responses:
        "200": { description: blob, content: { application/json: { schema: { $ref: "#/components/schemas/Blob" } } } }
        "400": { $ref: "#/components/responses/Error" }
        "403": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
    delete:
      summary: Delete this node's copies of a blob. Unix socket only.
      operationId: removeBlob
      parameters:
        - { name: digest, in: path, required: true, schema: { type: string, pattern: "^sha(256:[0-9a-f]{64}|512:[0-9a-f]{128})$" } }
      responses:
        "200": { $ref: "#/components/responses/Freed" }
        "400": { $ref: "#/components/responses/Error" }
        "403": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
  /api/v1/gc:
    post:
      summary: Delete unfinished downloads that nobody reads, and what containerd has too. Unix socket only.
      operationId: collectGarbage
      responses:
        "200": { $ref: "#/components/responses/Freed" }
        "403": { $ref: "#/components/responses/Error" }
  /api/v1/verify:
    get:
      summary: The check of the cache that is under way, or the last one.
      operationId: verification
      responses:
        "200":
          description: progress
          content:
            application/json:
              schema:
                type: object
                required: [running, blobs, checked_blobs, checked_bytes, rotten]
                properties:
                  running: { type: boolean }
                  blobs: { type: integer }
                  checked_blobs: { type: integer }
                  checked_bytes: { type: integer }
                  rotten: { type: array, items: { type: string }, description: digests, deleted }
        "403": { $ref: "#/components/responses/Error" }
    post:
      summary: Read complete blobs again and delete those that rotted. Unix socket only.
      operationId: verify
      parameters:
        - { name: what, in: query, required: false, schema: { type: string }, description: "one digest; default: all" }
      responses:
        "200": { $ref: "#/components/responses/Started" }
        "400": { $ref: "#/components/responses/Error" }
        "403": { $ref: "#/components/responses/Error" }
  /api/v1/warm:
    get:
      summary: Images, models and objects that are, or lately were, brought here.
      operationId: warming
      responses:
        "200":
          description: images, newest last
          content:
            application/json:
              schema:
                type: object
                required: [images]
                properties:
                  images:
                    type: array
                    items:
                      type: object
                      required: [image, state, problem, size, have_bytes]
                      properties:
                        image: { type: string }
                        state: { type: string, enum: [resolving, fetching, done, failed] }
                        problem: { type: string }
                        size: { type: integer }
                        have_bytes: { type: integer }
                        bytes_per_second: { type: integer, description: "of the last 5 s; the average once it has ended" }
                        seconds_left: { type: integer, nullable: true }
                        commit: { type: string, description: of a model }
                        not_cached: { type: array, items: { type: string }, description: digests of the image that the cache cannot or need not hold }
        "403": { $ref: "#/components/responses/Error" }
    post:
      summary: Bring an image here before somebody asks for it. Unix socket only.
      operationId: warm
      parameters:
        - { name: what, in: query, required: true, schema: { type: string }, description: "registry/repository:tag or @digest, hf:REPO[@REV], s3://BUCKET/PREFIX or a URL" }
        - { name: pin, in: query, required: false, schema: { type: boolean }, description: never evict it }
      responses:
        "200": { $ref: "#/components/responses/Started" }
        "400": { $ref: "#/components/responses/Error" }
        "403": { $ref: "#/components/responses/Error" }
  /api/v1/unpin:
    post:
      summary: Let a pinned image, or one blob, be evicted again. Unix socket only.
      operationId: unpin
      parameters:
        - { name: what, in: query, required: true, schema: { type: string }, description: as for warm, or a digest }
      responses:
        "200": { $ref: "#/components/responses/Started" }
        "400": { $ref: "#/components/responses/Error" }
        "403": { $ref: "#/components/responses/Error" }
  /api/v1/commands:
    post:
      summary: Begin warm, rm or unpin on this node or on selected nodes. Unix socket only.
      description: >
        An unknown parameter is an error. Without `nodes`, an Authorization header is used for the Hugging Face Hub in place
        of the node's token. No token is sent to another node.
      operationId: startCommand
      parameters:
        - { name: verb, in: query, required: true, schema: { type: string, enum: [warm, rm, unpin] } }
        - { name: what, in: query, required: true, schema: { type: string }, description: "hf:REPO[@REV]; an image, s3://BUCKET/PREFIX or a URL (warm, unpin); a digest (rm, unpin)" }
        - { name: nodes, in: query, required: false, schema: { type: string }, description: "name globs, zone=X and label=K=V, joined by commas; * is all" }
        - { name: pin, in: query, required: false, schema: { type: boolean } }
        - { name: to, in: query, required: false, schema: { type: string }, description: "for a model or objects: an absolute path within cluster.warm_directories" }
        - { name: include, in: query, required: false, schema: { type: array, items: { type: string } }, description: globs of a model's files or of objects }
        - { name: exclude, in: query, required: false, schema: { type: array, items: { type: string } } }
      responses:
        "200":
          description: begun
          content: { application/json: { schema: { type: object, required: [id], properties: { id: { type: string } } } } }
        "400": { $ref: "#/components/responses/Error" }
        "403": { $ref: "#/components/responses/Error" }
  /api/v1/commands/{id}:
    get:
      summary: How far each node is with one of the last 128 commands that were begun here.
      operationId: command
      parameters:
        - { name: id, in: path, required: true, schema: { type: string } }
      responses:
        "200":
          description: the command
          content:
            application/json:
              schema:
                type: object
                required: [id, verb, what, ended, succeeded, nodes]
                properties:
                  id: { type: string }
                  verb: { type: string }
                  what: { type: string, description: a URL without its query }
                  ended: { type: boolean }
                  succeeded: { type: boolean, description: there is a node and all are done }
                  nodes:
                    type: array
                    items:
                      type: object
                      required: [name, id, state, problem, size, have_bytes, bytes_per_second, seconds_left]
                      properties:
                        name: { type: string }
                        id: { type: string, description: empty for a name that no live member has }
                        state: { type: string, enum: [waiting, resolving, fetching, done, failed, refused, too_old, unreachable] }
                        problem: { type: string }
                        size: { type: integer, description: "bytes; of rm and unpin, those that were freed or released" }
                        have_bytes: { type: integer }
                        bytes_per_second: { type: integer, description: "of the last 5 s; the average once it has ended" }
                        seconds_left: { type: integer, nullable: true }
                        commit: { type: string, description: of a model }
        "403": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
  /api/v1/objects:
    get:
      summary: The buckets, and this node's table of local objects.
      operationId: objects
      responses:
        "200": { description: buckets, content: { application/json: { schema: { $ref: "#/components/schemas/Objects" } } } }
        "403": { $ref: "#/components/responses/Error" }
  /api/v1/swarms:
    get:
      summary: Downloads under way.
      operationId: swarms
      responses:
        "200":
          description: swarms
          content:
            application/json:
              schema:
                type: object
                required: [swarms]
                properties: { swarms: { type: array, items: { $ref: "#/components/schemas/Swarm" } } }
        "403": { $ref: "#/components/responses/Error" }
  /api/v1/drain:
    post:
      summary: Leave the cluster and stop. Unix socket only.
      operationId: drain
      responses:
        "200": { description: draining, content: { application/json: { schema: { type: object } } } }
        "403": { $ref: "#/components/responses/Error" }
  /api/v1/reload:
    post:
      summary: Re-read what SIGHUP re-reads, all of it or nothing. Unix socket only.
      operationId: reload
      parameters:
        - { name: force, in: query, required: false, schema: { type: boolean }, description: also when the new cluster keys cut off live members }
      responses:
        "200":
          description: reloaded
          content:
            application/json:
              schema:
                type: object
                required: [reloaded, warnings]
                properties: { reloaded: { type: boolean }, warnings: { type: array, items: { type: string } } }
        "400": { $ref: "#/components/responses/Error" }
        "403": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
components:
  responses:
    Freed:
      description: done
      content: { application/json: { schema: { type: object, required: [freed_bytes], properties: { freed_bytes: { type: integer } } } } }
    Started:
      description: begun
      content: { application/json: { schema: { type: object, required: [started], properties: { started: { type: boolean } } } } }
    Error:
      description: what went wrong and what to do
      content:
        application/json:
          schema:
            type: object
            required: [error]
            properties:
              error:
                type: object
                required: [code, message, hint]
                properties: { code: { type: string }, message: { type: string }, hint: { type: string } }
  schemas:
    DoctorReport:
      type: object
      required: [findings, listeners, mirrors]
      properties:
        findings:
          type: array
          items:
            type: object
            required: [check, level, what, to_do]
            properties:
              check: { type: string, description: "a fixed word: config, key, rotation, identity, clock, index, members, hints, udp, mtu, versions, data_dir, disk, upstream, pause" }
              level: { type: string, enum: [ok, warn, fail] }
              what: { type: string }
              to_do: { type: string, description: empty when ok }
        listeners: { type: array, items: { type: string }, description: host:port whose /livez echoes a nonce }
        mirrors: { type: array, items: { type: string }, description: those of them that serve content }
    Status:
      type: object
      required: [version, id, name, zone, cluster, ready, draining, uptime_seconds, members, protocol, index, cache, swarms, sessions, tainted, banned, keys, clones]
      properties:
        version: { type: string }
        id: { type: string, description: node id, 32 hex digits }
        name: { type: string }
        zone: { type: string }
        cluster: { type: string }
        ready: { type: boolean }
        draining: { type: boolean }
        uptime_seconds: { type: number }
        data_dir: { type: string }
        listeners: { type: object, additionalProperties: { type: array, items: { type: string } }, description: "the addresses of mirror, huggingface and objects" }
        members:
          type: object
          properties: { alive: { type: integer }, suspect: { type: integer }, faulty: { type: integer }, left: { type: integer }, incompatible: { type: integer, description: "live members that share no protocol version with this node; only probed" } }
        protocol:
          type: object
          required: [cluster, members]
          properties:
            cluster: { type: integer, description: the highest protocol version that every live member speaks, incompatible ones aside }
            members: { type: object, additionalProperties: { type: integer }, description: "live members by the versions they speak, min-max" }
        index:
          type: object
          properties:
            digests: { type: integer }
            facts: { type: integer }
            root: { type: string, description: equal on nodes whose indexes agree }
        state_hash: { type: string, description: of all member records and the index root as this node has them; it changes only when what it believes about the cluster does }
        cache:
          type: object
          properties: { bytes: { type: integer }, max_bytes: { type: integer }, disk_free_bytes: { type: integer } }
        swarms: { type: integer }
        sessions: { type: integer }
        tainted:
          type: array
          description: digests whose bytes were wrong here within the last 24 h after some may have been given out; nothing of them streams before proof
          items: { type: string }
        banned:
          type: array
          description: names of members whose lies this node has proven; it deals with them no more for a while and tells nobody
          items: { type: string }
        keys:
          type: array
          description: the cluster keys that this node or a live member holds; this node's first, the sealing one before the other
          items: { $ref: "#/components/schemas/Key" }
        clones:
          type: array
          description: identities that two processes were proven to use within the last 10 minutes
          items:
            type: object
            required: [id, name, address, other_address, other_name, self]
            properties:
              id: { type: string }
              name: { type: string }
              address: { type: string, description: "of the process that this node listens to, or its own" }
              other_address: { type: string }
              other_name: { type: string }
              self: { type: boolean, description: it is this node's identity }
    Objects:
      type: object
      required: [listeners, buckets, table]
      properties:
        listeners: { type: array, items: { type: string }, description: the addresses of the S3 API }
        buckets:
          type: array
          items:
            type: object
            required: [name, kind]
            properties:
              name: { type: string }
              kind: { type: string, enum: [backed, local] }
              endpoint: { type: string, description: of a backed bucket's store }
              bucket: { type: string, description: its name there }
              region: { type: string }
              revalidate_seconds: { type: number, nullable: true, description: "null: never" }
              objects: { type: integer, description: of a local bucket }
              bytes: { type: integer, description: of one copy of each }
        table:
          type: object
          properties:
            synced: { type: boolean, description: "false after a start, until the table was compared with another node's" }
            entries: { type: integer, description: "objects, buckets and unfinished uploads" }
            entries_max: { type: integer }
            tombstones: { type: integer }
            bytes: { type: integer, description: of one copy of each entry }
            memory_bytes: { type: integer, description: an estimate }
            memory_bytes_max: { type: integer }
            replicas: { type: integer, description: the setting objects.replicas }
            replicas_here: { type: integer, description: objects that this node holds a replica of }
            bytes_here: { type: integer }
            under_replicated: { type: integer, description: objects with fewer live holders than replicas }
            without_live_holder: { type: integer }
    Key:
      type: object
      required: [id, role, accepted_by, sealed_with_by, not_accepted_count, not_accepted_by, sessions]
      properties:
        id: { type: string, description: four hexadecimal digits }
        role: { type: string, enum: [seals, opens, unknown], description: what this node does with it; unknown to it, some member holds it }
        accepted_by: { type: integer, description: "live members that open it, this node included" }
        sealed_with_by: { type: integer, description: live members that seal with it }
        not_accepted_count: { type: integer, description: live members that do not open it }
        not_accepted_by: { type: array, items: { type: string }, description: "their names, at most 64" }
        sessions: { type: integer, description: transfer sessions of this node that were opened with it }
    Member:
      type: object
      required: [id, name, state, addresses, zone, incarnation, draining, version, compatible, keys, self]
      properties:
        id: { type: string }
        name: { type: string }
        state: { type: string, enum: [alive, suspect, faulty, left] }
        addresses: { type: array, items: { type: string } }
        zone: { type: string }
        incarnation: { type: integer }
        draining: { type: boolean }
        version: { type: string, description: protocol versions it speaks }
        compatible: { type: boolean, description: "shares a protocol version with the answering node; otherwise it is only probed" }
        keys: { type: array, items: { type: string }, description: "cluster keys that it opens, the sealing one first" }
        self: { type: boolean }
    Blob:
      type: object
      required: [digest, size, complete, have_bytes, holders]
      properties:
        digest: { type: string }
        size: { type: integer, nullable: true, description: null while nobody knows it }
        complete: { type: boolean, description: this node holds all of it, proven }
        have_bytes: { type: integer, description: verified bytes on this node }
        stores: { type: array, items: { type: string, enum: [waggle, containerd] }, description: where on this node they lie }
        holders: { type: array, items: { type: string }, description: names of live members that hold it }
        source: { type: string, nullable: true, description: registry/repository that a client named for it last; null when none did since the start }
        names: { type: array, items: { type: string }, description: known tags of a manifest }
        idle_seconds: { type: number, nullable: true, description: since waggle's own copy was used; null when not since the start }
        pinned: { type: boolean, description: never evicted }
        pinned_by: { type: array, items: { type: string }, description: "the pinned images that hold it; @digest for one whose name is not known" }
    Swarm:
      type: object
      required: [digest, origin, size, have_bytes, peers, readers, proven]
      properties:
        digest: { type: string }
        origin: { type: string }
        size: { type: integer, nullable: true }
        have_bytes: { type: integer }
        peers: { type: integer }
        readers: { type: integer }
        proven: { type: boolean }
