openapi: 3.0.3
info:
  title: waggled ops API
  version: 0.6.0
  license: { name: Apache-2.0, url: "https://www.apache.org/licenses/LICENSE-2.0" }
  description: >
    Health, metrics, the web page and the state of one node. ops.bind serves health and metrics to everyone, and the other
    GET routes to loopback, or to everyone if ops.expose is all. Only the unix socket ops.socket accepts POST and DELETE.
    While a protocol is set to challenge and ops.expose is not all, ops.bind leaves that protocol's content out of every
    answer, and refuses questions about it.
    Each GET route also answers HEAD. Sizes are in bytes and times in Unix seconds. Later versions may add fields.
    On ops.bind, every route answers 403 to a page of another origin, and to a browser with an unknown Host (node.host_names).
servers:
  - url: http://127.0.0.1:30004
paths:
  /:
    get:
      summary: The read-only web page.
      operationId: webPage
      responses:
        "200": { description: the page, content: { text/html: { schema: { type: string } } } }
        "403": { $ref: "#/components/responses/Error" }
  /web/{file}:
    get:
      summary: A script, style sheet or icon of the web page. The names may change between versions.
      operationId: webFile
      parameters:
        - { name: file, in: path, required: true, schema: { type: string }, example: page.css }
      responses:
        "200":
          description: the file
          content:
            text/css: { schema: { type: string } }
            text/javascript: { schema: { type: string } }
            image/svg+xml: { schema: { type: string } }
        "403": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
  /openapi.yaml:
    get:
      summary: This description.
      operationId: openapi
      responses:
        "200": { description: OpenAPI 3.0, content: { application/yaml: { schema: { type: object } } } }
        "403": { $ref: "#/components/responses/Error" }
  /livez:
    get:
      summary: The node's event loop answers. Echoes the nonce, so that a caller knows whose port it reached.
      operationId: livez
      parameters:
        - { name: nonce, in: query, required: false, schema: { type: string } }
      responses:
        "200": { description: alive, content: { text/plain: { schema: { type: string } } } }
        "503": { description: the core loop has stopped, content: { text/plain: { schema: { type: string } } } }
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
      summary: Blobs on this node, complete and partial. With a large cache this is slow; /api/v1/content is a summary.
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
  /api/v1/content:
    get:
      summary: This node's blobs, grouped by name.
      operationId: content
      responses:
        "200": { description: groups, content: { application/json: { schema: { $ref: "#/components/schemas/Content" } } } }
        "403": { $ref: "#/components/responses/Error" }
  /api/v1/names:
    get:
      summary: One row for each snapshot, on this node or on selected nodes.
      operationId: names
      parameters:
        - { name: nodes, in: query, required: false, schema: { type: string }, description: "a selector as for commands; none: this node" }
        - { name: what, in: query, required: false, schema: { type: string }, description: "only the rows of this name" }
        - { name: history, in: query, required: false, schema: { type: boolean }, description: "with waggle://NAME: also the versions that no node has" }
      responses:
        "200": { description: rows, content: { application/json: { schema: { $ref: "#/components/schemas/Names" } } } }
        "400": { $ref: "#/components/responses/Error" }
        "403": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
  /api/v1/cluster:
    get:
      summary: The savings and the cache of each node, and their totals.
      operationId: cluster
      parameters:
        - { name: nodes, in: query, required: false, schema: { type: string }, description: "a selector as for commands; none: all nodes" }
      responses:
        "200": { description: nodes, content: { application/json: { schema: { $ref: "#/components/schemas/Cluster" } } } }
        "400": { $ref: "#/components/responses/Error" }
        "403": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
  /api/v1/mounts:
    get:
      summary: The mounts on this node.
      operationId: mounts
      responses:
        "200":
          description: mounts
          content:
            application/json:
              schema:
                type: object
                required: [mounts]
                properties:
                  mounts: { type: array, items: { $ref: "#/components/schemas/Mount" } }
                  quota: { type: object, description: of an ordinary user, properties: { bytes: { type: integer }, max_bytes: { type: integer } } }
                  volume_prefix: { type: string, description: "with which the ids of this node's new volumes begin; absent before 0.5" }
        "403": { $ref: "#/components/responses/Error" }
    post:
      summary: Confirm the volume that a mount command has made, before it is attached and again afterwards. Unix socket only.
      description: >
        A volume that is not confirmed within five minutes is removed. Send the kind `detaching` before the directory is
        unmounted. Afterwards send `detached` if other mounts still show the volume, and otherwise delete it.
        The kind `copy` leaves the volume unconfirmed, lets the caller read it, and begins the five minutes anew.
        For a copy, let the last part of the command's directory begin with `.waggle-get-`; waggled then hashes every file.
      operationId: confirmMount
      parameters:
        - { name: volume, in: query, required: true, schema: { type: string } }
        - { name: kind, in: query, required: false, schema: { type: string, enum: [bind, link, overlay, detaching, detached, copy] } }
      responses:
        "200": { description: the mount, content: { application/json: { schema: { $ref: "#/components/schemas/Mount" } } } }
        "400": { $ref: "#/components/responses/Error" }
        "403": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
    delete:
      summary: Remove a volume that is no longer attached. Unix socket only.
      operationId: releaseMount
      parameters:
        - { name: volume, in: query, required: false, schema: { type: string } }
        - { name: directory, in: query, required: false, schema: { type: string }, description: "instead: all volumes of this directory; its mount jobs are canceled" }
      responses:
        "200":
          description: false if there was no such volume, or if it is kept because waggled sees another mount of it
          content: { application/json: { schema: { type: object, required: [released], properties: { released: { type: boolean } } } } }
        "400": { $ref: "#/components/responses/Error" }
        "403": { $ref: "#/components/responses/Error" }
  /api/v1/explain:
    get:
      summary: Who holds some content, what a request for it would do, and why the last one fell back.
      description: Only a request on the unix socket makes the node ask upstream, and only for metadata.
      operationId: explain
      parameters:
        - name: what
          in: query
          required: true
          schema: { type: string }
          description: "an image, a digest, a URL, hf:REPO[@REV][/FILE] or s3://BUCKET/KEY"
          examples:
            image: { value: "docker.io/library/busybox:1" }
            model: { value: "hf:openai-community/gpt2" }
            object: { value: "s3://datasets/train.tar" }
      responses:
        "200":
          description: the explanation, also of content that nobody holds
          content: { application/json: { schema: { $ref: "#/components/schemas/Explanation" } } }
        "400": { $ref: "#/components/responses/Error" }
        "403": { $ref: "#/components/responses/Error" }
  /api/v1/history:
    get:
      summary: The traffic of the last 10 minutes.
      operationId: history
      responses:
        "200": { description: samples, content: { application/json: { schema: { $ref: "#/components/schemas/History" } } } }
        "403": { $ref: "#/components/responses/Error" }
  /api/v1/recent:
    get:
      summary: The last 512 events of level info and the last 128 warnings and errors, oldest first.
      operationId: recent
      responses:
        "200":
          description: events
          content:
            application/json:
              schema:
                type: object
                required: [events]
                properties: { events: { type: array, items: { $ref: "#/components/schemas/Event" } } }
        "403": { $ref: "#/components/responses/Error" }
  /api/v1/events:
    get:
      summary: New events as they happen, as server-sent events.
      description: >
        With an id, the stream starts with the kept events that came after it. 0, or an id beyond the newest, replays all of
        them. A comment line is sent every 15 s. The answer is 503 while 32 streams are open or the node is draining.
      operationId: events
      parameters:
        - { name: after, in: query, required: false, schema: { type: integer, minimum: 0 }, example: 0 }
        - { name: Last-Event-ID, in: header, required: false, schema: { type: integer, minimum: 0 }, description: overrides after }
      responses:
        "200":
          description: a stream that does not end; the schema is that of one server-sent event
          content:
            text/event-stream:
              schema:
                type: object
                required: [id, data]
                properties:
                  id: { type: string }
                  event: { type: string, enum: [message] }
                  data: { type: string, description: "an Event, as JSON" }
        "400": { $ref: "#/components/responses/Error" }
        "403": { $ref: "#/components/responses/Error" }
        "503": { $ref: "#/components/responses/Error" }
  /api/v1/pause:
    post:
      summary: Stop or resume starting transfers with peers. Unix socket only.
      description: Clients of a paused node get what is cached, and the rest from upstream. The answer comes when the state is on the disk. After a 409 it applies, but a restart may undo it.
      operationId: pause
      parameters:
        - { name: for, in: query, required: false, schema: { type: string }, example: 10m, description: "a duration; default: until resumed" }
        - { name: resume, in: query, required: false, schema: { type: boolean }, description: "end the pause; excludes for" }
      responses:
        "200":
          description: the new state
          content:
            application/json:
              schema:
                type: object
                required: [paused, pause_seconds_left]
                properties: { paused: { type: boolean }, pause_seconds_left: { type: number, nullable: true } }
        "400": { $ref: "#/components/responses/Error" }
        "403": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
  /api/v1/bench/net:
    get:
      summary: The latest network benchmark. A run that nobody polls for 3 s is canceled.
      operationId: netBench
      responses:
        "200": { description: the run, content: { application/json: { schema: { $ref: "#/components/schemas/NetBench" } } } }
        "403": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
    post:
      summary: Start measuring how fast other members download from this node. Unix socket only.
      operationId: startNetBench
      parameters:
        - { name: size, in: query, required: false, schema: { type: string, default: 256MiB }, example: 1MiB, description: 1MiB to 64GiB }
        - { name: nodes, in: query, required: false, schema: { type: string }, description: as for /api/v1/commands }
      responses:
        "200":
          description: started
          content: { application/json: { schema: { type: object, required: [id], properties: { id: { type: integer } } } } }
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
        "409": { $ref: "#/components/responses/Error" }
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
                  rotten: { type: array, items: { type: string }, description: "digests of the corrupt blobs, which were deleted or, if replicas, set aside" }
        "403": { $ref: "#/components/responses/Error" }
    post:
      summary: Read complete blobs again and delete the corrupt ones. Unix socket only.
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
                      required: [image, state, problem, size, have_bytes, bytes_per_second, seconds_left, not_cached]
                      properties:
                        image: { type: string }
                        state: { type: string, enum: [resolving, fetching, done, failed] }
                        problem: { type: string }
                        size: { type: integer }
                        have_bytes: { type: integer }
                        bytes_per_second: { type: integer, description: "of the last 5 s; the average once it has ended" }
                        seconds_left: { type: integer, nullable: true }
                        commit: { type: string, description: of a model }
                        warning: { type: string, description: "such as that the origin has not confirmed the version" }
                        not_found: { type: boolean, description: "the job has failed because the origin does not have the name" }
                        not_cached: { type: array, items: { type: string }, description: digests of the image that the cache cannot or need not hold }
        "403": { $ref: "#/components/responses/Error" }
    post:
      summary: Bring an image here before somebody asks for it. Unix socket only.
      operationId: warm
      parameters:
        - { name: what, in: query, required: true, schema: { type: string }, example: "docker.io/library/busybox:1", description: "registry/repository:tag or @digest, hf:REPO[@REV], s3://BUCKET/PREFIX or a URL" }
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
        - { name: what, in: query, required: true, schema: { type: string }, example: "docker.io/library/busybox:1", description: "as for warm, or a digest" }
      responses:
        "200": { $ref: "#/components/responses/Started" }
        "400": { $ref: "#/components/responses/Error" }
        "403": { $ref: "#/components/responses/Error" }
  /api/v1/commands:
    post:
      summary: Start warm, mount, umount, rm, unpin, pause or resume on this node or on selected nodes. Unix socket only.
      description: >
        An unknown parameter is an error. Without `nodes`, an Authorization header is used for the Hugging Face Hub in place
        of the node's token. No token is sent to another node. `mount` makes a volume for the caller to attach: see /api/v1/mounts.
        It is canceled if nobody asks for its progress for five minutes.
      operationId: startCommand
      parameters:
        - { name: verb, in: query, required: true, schema: { type: string, enum: [warm, mount, umount, rm, unpin, pause, resume] } }
        - { name: what, in: query, required: false, schema: { type: string }, description: "hf:REPO[@REV], an image, s3://BUCKET/PREFIX or a URL; a digest (rm, unpin); a directory (umount); none for pause and resume" }
        - { name: for, in: query, required: false, schema: { type: string }, description: "with pause: a duration such as 10m" }
        - { name: nodes, in: query, required: false, schema: { type: string }, description: "name globs, zone=X and label=K=V, joined by commas; * is all" }
        - { name: pin, in: query, required: false, schema: { type: boolean } }
        - { name: to, in: query, required: false, schema: { type: string }, description: "for a model or objects: an absolute path within cluster.warm_directories" }
        - { name: mount, in: query, required: false, schema: { type: string }, description: "an absolute path; with warm, within cluster.warm_directories" }
        - { name: layout, in: query, required: false, schema: { type: string, enum: [files, hf-cache] } }
        - { name: with, in: query, required: false, schema: { type: array, items: { type: string } }, description: further repositories of an hf-cache mount }
        - { name: replace, in: query, required: false, schema: { type: boolean }, description: the directory of the mount may show another version }
        - { name: offline, in: query, required: false, schema: { type: boolean }, description: mount the pinned version without asking its origin }
        - { name: from, in: query, required: false, schema: { type: string }, description: "with warm of a model: an absolute path that may have its files" }
        - { name: draft, in: query, required: false, schema: { type: string }, description: "with warm of waggle://NAME: follow the upload that has this id" }
        - { name: copy, in: query, required: false, schema: { type: boolean }, description: "with a pin of waggle://NAME@VERSION: newer versions end it, and its owner may ask for it" }
        - { name: site, in: query, required: false, schema: { type: string, maxLength: 64 }, description: "with mount: tells apart directories that have one path; only a volume of the same site is reused" }
        - name: as_caller
          in: query
          required: false
          schema: { type: boolean }
          description: >
            With mount: only the Authorization header gives access, and none of the node's credentials. It holds a Hub token, a
            registry's credential, or S3 keys as Basic credentials, with a session token after a line feed in the password.
        - { name: include, in: query, required: false, schema: { type: array, items: { type: string } }, description: globs of a model's files or of objects }
        - { name: exclude, in: query, required: false, schema: { type: array, items: { type: string } } }
      responses:
        "200":
          description: begun
          content: { application/json: { schema: { type: object, required: [id], properties: { id: { type: string }, job: { type: string, description: "its id in /api/v1/jobs" }, warning: { type: string } } } } }
        "400": { $ref: "#/components/responses/Error" }
        "403": { $ref: "#/components/responses/Error" }
  /api/v1/publications:
    get:
      summary: Fetch a publication, and send its files. Unix sockets only.
      operationId: getPublication
      parameters:
        - { name: what, in: query, required: true, schema: { type: string }, description: "waggle://NAME[@VERSION]" }
        - { name: skip, in: query, required: false, schema: { type: string }, description: the blobs that the caller has }
        - { name: include, in: query, required: false, schema: { type: array, items: { type: string } } }
        - { name: exclude, in: query, required: false, schema: { type: array, items: { type: string } } }
      responses:
        "200":
          description: frames, of which the last has the result; see docs/internals/publication-format.md
          content: { application/octet-stream: { schema: { type: string, format: binary } } }
        "400": { $ref: "#/components/responses/Error" }
        "403": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
    post:
      summary: Publish a tree of files. Unix sockets only.
      operationId: publish
      parameters:
        - { name: what, in: query, required: true, schema: { type: string }, description: "waggle://NAME" }
        - { name: public, in: query, required: false, schema: { type: boolean } }
        - { name: keep, in: query, required: false, schema: { type: integer, minimum: 1, maximum: 1000 } }
        - { name: draft, in: query, required: false, schema: { type: string }, description: a random id by which other nodes follow }
        - { name: ttl_ms, in: query, required: false, schema: { type: integer, minimum: 0 }, description: "after which its pins end; 0: never" }
        - { name: copied, in: query, required: false, schema: { type: boolean }, description: "older pins on other nodes stay until one of them has a copy" }
        - { name: can_hash, in: query, required: false, schema: { type: boolean }, description: "the caller answers a 428 with the files' digests" }
      requestBody:
        description: see docs/internals/publication-format.md
        content: { application/octet-stream: { schema: { type: string, format: binary } } }
      responses:
        "200":
          description: published
          content:
            application/json:
              schema:
                type: object
                required: [name, version, bytes, files]
                properties:
                  name: { type: string }
                  version: { type: string }
                  bytes: { type: integer }
                  files: { type: integer }
                  transfer_bytes: { type: integer, description: that a node with the previous version fetches }
                  warning: { type: string }
        "400": { $ref: "#/components/responses/Error" }
        "403": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
        "428": { $ref: "#/components/responses/Error" }
  /api/v1/jobs:
    get:
      summary: This node's running jobs, and the mounts whose results wait for their callers.
      operationId: jobs
      responses:
        "200":
          description: jobs, oldest first
          content:
            application/json:
              schema:
                type: object
                required: [jobs]
                properties:
                  jobs:
                    type: array
                    items:
                      type: object
                      required: [id, verb, name, directory, state, size, have_bytes]
                      properties:
                        id: { type: string }
                        verb: { type: string }
                        name: { type: string }
                        directory: { type: string, description: empty if the job has none }
                        user: { type: integer, description: the ordinary user who began it }
                        problem: { type: string }
                        warning: { type: string }
                        not_found: { type: boolean }
                        commit: { type: string }
                        bytes_per_second: { type: integer }
                        seconds_left: { type: integer, nullable: true }
                        state: { $ref: "#/components/schemas/CommandState" }
                        size: { type: integer }
                        have_bytes: { type: integer }
        "403": { $ref: "#/components/responses/Error" }
    delete:
      summary: Cancel a job. Unix socket only.
      operationId: cancelJob
      parameters:
        - { name: id, in: query, required: true, schema: { type: string } }
        - { name: leave, in: query, required: false, schema: { type: boolean }, description: cancel it only if it is a mount without another caller }
      responses:
        "200":
          description: done
          content: { application/json: { schema: { type: object, required: [id, canceled], properties: { id: { type: string }, canceled: { type: boolean } } } } }
        "400": { $ref: "#/components/responses/Error" }
        "403": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
  /api/v1/commands/{id}:
    get:
      summary: How far each node is with one of the last 128 commands that were begun here.
      operationId: command
      parameters:
        - { name: id, in: path, required: true, schema: { type: string } }
        - { name: wait, in: query, required: false, schema: { type: boolean }, description: wait up to 250 ms for the end }
        - { name: watch, in: query, required: false, schema: { type: boolean }, description: "with wait, on a unix socket: cancel a mount when the calling process ends" }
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
                  verb: { type: string, enum: [warm, mount, umount, rm, unpin, pause, resume, bench] }
                  what: { type: string, description: "a URL is given without its query; empty for pause and resume" }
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
                        state: { $ref: "#/components/schemas/CommandState" }
                        problem: { type: string }
                        size: { type: integer, description: "bytes; of rm and unpin, those that were freed or released" }
                        have_bytes: { type: integer }
                        bytes_per_second: { type: integer, description: "of the last 5 s; the average once it has ended" }
                        seconds_left: { type: integer, nullable: true }
                        commit: { type: string, description: of a model }
                        warning: { type: string, description: "such as that the origin has not confirmed the version" }
                        not_found: { type: boolean, description: "the job has failed because the origin does not have the name" }
                        volume: { type: string, description: "of mount: the directory that holds the files" }
        "403": { $ref: "#/components/responses/Error" }
        "404": { $ref: "#/components/responses/Error" }
  /api/v1/objects:
    get:
      summary: The buckets, and this node's table of local objects. The holders are asked about their copies, for about 2 s at most.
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
                required: [swarms, reads]
                properties:
                  swarms: { type: array, items: { $ref: "#/components/schemas/Swarm" } }
                  reads: { type: array, items: { $ref: "#/components/schemas/Read" } }
        "403": { $ref: "#/components/responses/Error" }
  /api/v1/drain:
    get:
      summary: The hand-over of this node's replicas. Reading that it is done lets the node stop; otherwise it waits 5 s.
      operationId: drainProgress
      responses:
        "200": { description: progress, content: { application/json: { schema: { $ref: "#/components/schemas/Drain" } } } }
        "403": { $ref: "#/components/responses/Error" }
    post:
      summary: Hand this node's replicas over; when that is done, leave the cluster and stop. Unix socket only.
      operationId: drain
      parameters:
        - { name: stay, in: query, required: false, schema: { type: boolean }, description: "keep running afterwards, without replicas until the next start or a DELETE" }
        - { name: wait, in: query, required: false, schema: { type: boolean, default: true }, description: "false: answer at once; GET tells the progress" }
      responses:
        "409": { $ref: "#/components/responses/Error" }
        "200": { description: draining, content: { application/json: { schema: { $ref: "#/components/schemas/Drain" } } } }
        "403": { $ref: "#/components/responses/Error" }
    delete:
      summary: End a drain, running or done, so that the node takes replicas and pins again. Unix socket only.
      description: Succeeds also if there is no drain. What was handed over stays on the other nodes.
      operationId: cancelDrain
      responses:
        "200": { description: not draining, content: { application/json: { schema: { $ref: "#/components/schemas/Drain" } } } }
        "403": { $ref: "#/components/responses/Error" }
        "409": { $ref: "#/components/responses/Error" }
  /api/v1/reload:
    post:
      summary: Re-read what SIGHUP re-reads, and say what changed. Unix socket only.
      operationId: reload
      parameters:
        - { name: force, in: query, required: false, schema: { type: boolean }, description: also when the new cluster keys cut off live members }
      responses:
        "200":
          description: everything was applied
          content:
            application/json:
              schema:
                type: object
                required: [reloaded, changed, not_applied, warnings]
                properties:
                  reloaded: { type: boolean }
                  changed: { type: array, items: { type: string }, description: "`key: what happened`, since the last reload" }
                  not_applied: { type: array, items: { type: string }, description: empty }
                  warnings: { type: array, items: { type: string } }
        "400": { $ref: "#/components/responses/Error" }
        "403": { $ref: "#/components/responses/Error" }
        "409":
          description: >
            KEY_NOT_ACCEPTED: the new cluster keys would cut off live members, and no setting changed. NOT_APPLIED: a key needs a
            restart or a file cannot be used, and the rest was applied. Only the latter has the fields beside `error`.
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
                  reloaded: { type: boolean }
                  changed: { type: array, items: { type: string } }
                  not_applied: { type: array, items: { type: string }, description: "`file:line: key: problem`" }
                  warnings: { type: array, items: { type: string } }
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
              check: { type: string, description: "the name of the check, such as key, udp, disk or upstream" }
              level: { type: string, enum: [ok, warn, fail] }
              what: { type: string }
              to_do: { type: string, description: empty when ok }
        listeners: { type: array, items: { type: string }, description: host:port whose /livez echoes a nonce }
        mirrors: { type: array, items: { type: string }, description: those of them that serve content }
    Status:
      type: object
      required: [version, id, name, zone, cluster, ready, draining, paused, pause_seconds_left, uptime_seconds, data_dir, listeners, members,
                 protocol, index, state_hash, cache, bytes, swarms, sessions, tainted, banned, keys, clones]
      properties:
        version: { type: string }
        id: { type: string, description: "node id, 32 hex digits" }
        name: { type: string }
        zone: { type: string }
        cluster: { type: string }
        ready: { type: boolean }
        draining: { type: boolean }
        paused: { type: boolean }
        pause_seconds_left: { type: number, nullable: true, description: null unless a pause with a duration is in effect }
        cross_zone_bytes: { type: integer, description: "content received from other zones since the start, as in waggle_cross_zone_bytes_total" }
        link_rate: { type: integer, description: "bytes per second of this node's link, as measured or stated; 0 while unknown" }
        link_slow: { type: boolean, description: "another node's link is clearly faster, so this one leaves fetching and relaying to others" }
        hides_names: { type: boolean, description: answers to this caller leave out the content of protocols that are set to challenge }
        bytes:
          type: object
          description: totals since the start, as in waggle_bytes_total and waggle_upload_bytes_total
          required: [local, peer, upstream, uploaded, saved]
          properties:
            local: { type: integer }
            peer: { type: integer }
            upstream: { type: integer }
            uploaded: { type: integer, description: sent to peers }
            saved: { type: integer, description: local + peer }
        uptime_seconds: { type: number }
        data_dir: { type: string }
        listeners: { type: object, additionalProperties: { type: array, items: { type: string } }, description: "the addresses of mirror, huggingface and objects" }
        members:
          type: object
          required: [alive, suspect, faulty, left, incompatible]
          properties: { alive: { type: integer }, suspect: { type: integer }, faulty: { type: integer }, left: { type: integer }, incompatible: { type: integer, description: "live members that share no protocol version with this node; only probed" } }
        protocol:
          type: object
          required: [cluster, members]
          properties:
            cluster: { type: integer, description: the highest protocol version that every live compatible member speaks }
            members: { type: object, additionalProperties: { type: integer }, description: "live members by the versions they speak, min-max" }
        index:
          type: object
          required: [digests, facts, root]
          properties:
            digests: { type: integer }
            facts: { type: integer }
            root: { type: string, description: equal on nodes whose indexes agree }
        is_user: { type: boolean, description: the caller came through ops.user_socket }
        state_hash: { type: string, description: of all member records and the index root as this node has them; it changes only when what it believes about the cluster does }
        cache:
          type: object
          required: [bytes, max_bytes, disk_free_bytes]
          properties:
            bytes: { type: integer }
            disk_bytes: { type: integer, description: "in whole disk blocks and with sidecars; max_bytes limits this" }
            max_bytes: { type: integer }
            disk_free_bytes: { type: integer }
            disk_state: { type: string, enum: [healthy, full, read-only, hung, failed], description: "unless it is healthy, the node caches nothing new" }
            disks:
              type: array
              description: the entries of cache.disks or else the data directory, and unlisted ones that may have content
              items:
                type: object
                required: [path, state, listed, blobs, bytes, free_bytes, total_bytes]
                properties:
                  path: { type: string }
                  state: { type: string, enum: [healthy, full, read-only, hung, failed, missing] }
                  listed: { type: boolean }
                  blobs: { type: integer }
                  bytes: { type: integer, description: its part of disk_bytes }
                  free_bytes: { type: integer }
                  total_bytes: { type: integer }
        swarms: { type: integer }
        sessions: { type: integer }
        tainted:
          type: array
          description: digests that failed verification here within the last 24 h after streaming had begun; they are served only once verified
          items: { type: string }
        banned:
          type: array
          description: names of members that sent this node corrupt data; it refuses them for a while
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
              hidden: { type: boolean, description: "present and true if a backed bucket of this node has the local bucket's name" }
        table:
          type: object
          required: [synced, entries, entries_max, tombstones, bytes, memory_bytes, memory_bytes_max, replicas, replicas_here,
                     bytes_here, under_replicated, without_live_holder, lost, misplaced, damaged_here]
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
            under_replicated: { type: integer, description: objects with fewer confirmed copies than replicas on live nodes that are not draining }
            lost: { type: integer, description: those of them of which no live node has a good copy }
            without_live_holder: { type: integer, description: those of the lost ones whose holders are all down }
            misplaced: { type: integer, description: "objects whose copies are in fewer zones than they could be, or are more than replicas" }
            damaged_here: { type: integer, description: "blobs of this node's replicas that were found damaged or missing, and are not restored yet" }
        lost_objects:
          type: array
          description: the first 100 lost objects; a part of an unfinished upload has the bucket /parts/BUCKET
          items: { type: object, required: [bucket, key], properties: { bucket: { type: string }, key: { type: string } } }
    Drain:
      type: object
      required: [draining, state, stay, objects, objects_left, bytes, bytes_left, problem]
      properties:
        draining: { type: boolean }
        state: { type: string, enum: [none, running, done, failed], description: "done: the node may be removed; failed: it goes on as a member" }
        stay: { type: boolean }
        objects: { type: integer, description: that the node held at the start; a repetition of a successful drain keeps the count }
        objects_left: { type: integer }
        bytes: { type: integer }
        bytes_left: { type: integer }
        publications: { type: integer, description: the versions that the node had pinned }
        publications_left: { type: integer }
        problem: { type: string, description: "why it failed, and what to do" }
    Key:
      type: object
      required: [id, role, accepted_by, sealed_with_by, not_accepted_count, not_accepted_by, sessions]
      properties:
        id: { type: string, description: four hexadecimal digits }
        role: { type: string, enum: [seals, opens, unknown], description: "what this node does with it; unknown: only other members hold it" }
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
        addresses: { type: array, items: { type: string }, description: the preferred one first }
        path: { type: string, nullable: true, description: "its address on the answering node's transfer session with it, without a port if it is none of `addresses`; null: no session is open" }
        fallback_path: { type: boolean, description: "`path` is not the address that it prefers" }
        zone: { type: string }
        incarnation: { type: integer }
        draining: { type: boolean }
        version: { type: string, description: protocol versions it speaks }
        compatible: { type: boolean, description: "shares a protocol version with the answering node; otherwise it is only probed" }
        keys: { type: array, items: { type: string }, description: "cluster keys that it opens, the sealing one first" }
        self: { type: boolean }
    Blob:
      type: object
      required: [digest, name, size, complete, have_bytes, holders, stores, source, names, idle_seconds, pinned, pinned_by, provenance]
      properties:
        digest: { type: string }
        name: { $ref: "#/components/schemas/Name" }
        size: { type: integer, nullable: true, description: null while nobody knows it }
        complete: { type: boolean, description: "this node holds all of it, verified" }
        have_bytes: { type: integer, description: verified bytes on this node }
        stores: { type: array, items: { type: string, enum: [waggle, containerd] }, description: where on this node they lie }
        holders: { type: array, items: { type: string }, description: names of live members that hold it }
        source: { type: string, nullable: true, description: registry/repository that a client named for it last; null when none did since the start }
        names: { type: array, items: { type: string }, description: known tags of a manifest }
        idle_seconds: { type: number, nullable: true, description: since waggle's own copy was used; null when not since the start }
        pinned: { type: boolean, description: never evicted }
        mounted: { type: boolean, description: "a mount holds it, which also sets pinned" }
        pinned_by: { type: array, items: { type: string }, description: "the pinned images that hold it; @digest for one whose name is not known" }
        provenance:
          type: array
          description: the places that are known here to have supplied it
          items:
            type: object
            required: [protocol, place, credential, protected]
            properties:
              protocol: { type: string, enum: [oci, overlaybd, huggingface, object], description: overlaybd stands for all URLs }
              place: { type: string, nullable: true, description: "a repository, bucket or URL; null if only the protocol is known" }
              credential: { type: boolean, description: "it was asked with a password, token or signature" }
              protected: { type: boolean, description: it does not open the blob to everybody }
    Swarm:
      type: object
      required: [digest, name, protocol, origin, size, have_bytes, peers, readers, proven, bytes, bytes_per_second, seconds, chunks]
      properties:
        digest: { type: string }
        origin: { type: string }
        size: { type: integer, nullable: true }
        have_bytes: { type: integer }
        peers: { type: integer }
        readers: { type: integer }
        proven: { type: boolean, description: "complete and verified; such a swarm stays listed for a while" }
        name: { $ref: "#/components/schemas/Name" }
        protocol: { type: string, nullable: true, enum: [oci, overlaybd, huggingface, object, null] }
        bytes: { $ref: "#/components/schemas/SourceBytes" }
        bytes_per_second: { type: number }
        seconds: { type: number, description: since the download started }
        chunks:
          type: string
          pattern: "^[.lpu]{0,256}$"
          description: "one cell for each chunk or group of chunks: . missing, l local, p from a peer, u from upstream"
    Read:
      type: object
      description: a download that is not one swarm, such as an S3 object, a URL or a request that is passed through
      required: [name, protocol, size, bytes, bytes_per_second, seconds]
      properties:
        name: { $ref: "#/components/schemas/Name" }
        protocol: { type: string, nullable: true, enum: [oci, overlaybd, huggingface, object, null] }
        size: { type: integer, nullable: true }
        bytes: { $ref: "#/components/schemas/SourceBytes" }
        bytes_per_second: { type: number }
        seconds: { type: number }
    Name:
      type: string
      nullable: true
      description: "an image, hf:REPO/FILE, s3://BUCKET/KEY or a URL without its query; null if no client has named the content"
    SourceBytes:
      type: object
      required: [local, peer, upstream]
      properties: { local: { type: integer }, peer: { type: integer }, upstream: { type: integer } }
    Content:
      type: object
      required: [content, names, blobs, bytes]
      properties:
        content:
          type: array
          maxItems: 200
          description: the largest groups, largest first
          items:
            type: object
            required: [name, blobs, bytes, complete, pinned, idle_seconds]
            properties:
              name: { $ref: "#/components/schemas/Name" }
              blobs: { type: integer }
              bytes: { type: integer }
              complete: { type: boolean }
              pinned: { type: boolean }
              idle_seconds: { type: number, nullable: true, description: "since the last use; null if unused since the start" }
        names: { type: integer, description: the number of all groups }
        blobs: { type: integer, description: of all groups }
        bytes: { type: integer, description: of all groups }
    Unanswered:
      type: array
      description: the selected nodes that sent no report
      items: { type: object, required: [name, problem], properties: { name: { type: string }, problem: { type: string } } }
    Names:
      type: object
      required: [content, unanswered]
      properties:
        unanswered: { $ref: "#/components/schemas/Unanswered" }
        content:
          type: array
          items:
            type: object
            required: [name, version, selection, bytes, have_bytes, complete, pinned, mounted, snapshot, holders, partial_holders]
            properties:
              name: { type: string }
              version: { type: string, description: "a commit, a manifest's digest, or a hash of the objects' ETags; empty if unknown" }
              selection: { type: string, description: "the --include and --exclude options; empty for all files" }
              bytes: { type: integer }
              have_bytes: { type: integer, description: on the selected node that has the most }
              complete: { type: boolean, description: "on at least one selected node, as are pinned and mounted" }
              pinned: { type: boolean }
              mounted: { type: boolean }
              mounted_on: { type: array, items: { type: string } }
              snapshot: { type: boolean, description: "false: files that clients have fetched, without a list of all files" }
              holders: { type: array, items: { type: string }, description: "the nodes that have all of it; without a snapshot, any of it" }
              partial_holders: { type: array, items: { type: string } }
              published_ms: { type: integer, description: "of a publication, like the next four" }
              owner: { type: integer }
              public: { type: boolean }
              newest: { type: boolean }
              pins_end_ms: { type: integer }
    Usage:
      type: object
      required: [cache, bytes]
      properties:
        cache:
          type: object
          required: [disk_bytes, max_bytes, disk_free_bytes]
          additionalProperties: { type: integer }
        bytes:
          type: object
          description: since each node started; saved leaves out the bytes of local buckets
          required: [local, peer, upstream, uploaded, saved]
          additionalProperties: { type: integer }
    Cluster:
      type: object
      required: [totals, nodes, unanswered]
      properties:
        totals: { $ref: "#/components/schemas/Usage" }
        unanswered: { $ref: "#/components/schemas/Unanswered" }
        nodes:
          type: array
          items:
            type: object
            required: [name, id, zone, version, paused, cache, bytes]
            properties:
              name: { type: string }
              id: { type: string }
              zone: { type: string }
              version: { type: string }
              paused: { type: boolean }
              cache: { $ref: "#/components/schemas/Usage/properties/cache" }
              bytes: { $ref: "#/components/schemas/Usage/properties/bytes" }
    Mount:
      type: object
      required: [directory, name, version, selection, layout, kind, bytes, files, damaged_files]
      properties:
        directory: { type: string }
        name: { type: string }
        version: { type: string }
        selection: { type: string }
        layout: { type: string, enum: [files, hf-cache] }
        kind: { type: string, enum: [bind, link, overlay, detaching, detached] }
        bytes: { type: integer }
        files: { type: integer }
        with: { type: array, description: further repositories, items: { type: object, properties: { name: { type: string }, version: { type: string } } } }
        user: { type: integer, description: the ordinary user who made it }
        damaged_files: { type: integer, description: that wait for a good copy }
        outdated: { type: boolean, description: "present if its files have changed on the disks, and it must be mounted again" }
        volume: { type: string, description: on the unix socket only }
        site: { type: string, description: "the parameter with which a repeated mount gets this volume; on the unix socket only" }
        unwatched: { type: boolean, description: "present in the list for the caller's own links that waggled cannot see; the caller releases those that were deleted" }
        path: { type: string, description: "of the tree to attach; on the unix socket only" }
    History:
      type: object
      required: [interval_seconds, samples]
      properties:
        interval_seconds: { type: number }
        samples:
          type: array
          description: the bytes of each interval, oldest first
          items:
            type: object
            required: [time, local, peer, upstream, uploaded]
            properties:
              time: { type: number, description: the end of the interval }
              local: { type: integer }
              peer: { type: integer }
              upstream: { type: integer }
              uploaded: { type: integer }
    Event:
      type: object
      description: Fields that do not apply are absent.
      required: [id, time, type, level, message]
      properties:
        id: { type: integer, minimum: 1, description: starts again at 1 when the daemon restarts }
        time: { type: number }
        type:
          type: string
          enum: [download_started, download_completed, download_failed, fallback, member, pause, problem]
          description: "fallback: a client was sent elsewhere; problem: a logged warning or error"
        level: { type: string, enum: [info, warning, error] }
        message: { type: string }
        name: { type: string }
        digest: { type: string }
        protocol: { type: string, enum: [oci, overlaybd, huggingface, object] }
        size: { type: integer }
        seconds: { type: number }
        bytes: { $ref: "#/components/schemas/SourceBytes" }
        cause: { type: string }
    Explanation:
      type: object
      required: [what, kind, version, size, bytes, holders, holder_count, parts, part_count, request, notes, last_problem]
      properties:
        what: { type: string, description: "the canonical name; a URL is given without its query" }
        kind: { type: string, enum: [image, blob, model, object, url] }
        version: { type: string, nullable: true, description: "the manifest digest, commit or ETag" }
        size: { type: integer, nullable: true, description: null if unknown }
        bytes:
          type: object
          required: [here, peers, nowhere]
          properties: { here: { type: integer }, peers: { type: integer }, nowhere: { type: integer } }
        holders:
          type: array
          maxItems: 64
          items:
            type: object
            required: [name, bytes, self]
            properties: { name: { type: string }, bytes: { type: integer }, self: { type: boolean } }
        holder_count: { type: integer }
        bypassed:
          type: object
          nullable: true
          description: the blobs that this node has only through containerd's store, and has no record of fetching or serving; null if there are none
          required: [blob_count, bytes, message]
          properties: { blob_count: { type: integer }, bytes: { type: integer }, message: { type: string } }
        parts:
          type: array
          maxItems: 1000
          items:
            type: object
            required: [name, digest, size, location, have_bytes, holder_count]
            properties:
              name: { type: string }
              digest: { type: string, nullable: true }
              size: { type: integer, nullable: true }
              location: { type: string, enum: [here, peers, nowhere] }
              have_bytes: { type: integer }
              holder_count: { type: integer }
        part_count: { type: integer }
        disk_state: { type: string, description: "as cache.disk_state of the status" }
        request:
          type: object
          description: what a request for the content would do
          required: [action, reason, message]
          properties:
            action: { type: string, enum: [local, peers, upstream, bypass, fail, unknown] }
            reason: { type: string, description: "a code such as cached, held_by_peers, not_in_cluster, paused or host_not_allowed" }
            message: { type: string }
        plan:
          type: array
          description: the sources of the part that is hardest to get, in the order in which a read turns to them
          items:
            type: object
            required: [source, reason, proof, message]
            properties:
              source: { type: string, description: "a code such as cache, swarm, stream or origin; none: the read fails" }
              reason: { type: string, description: "a code such as cached, held_by_peers, not_in_cluster or no_room" }
              proof: { type: string, enum: [no_bytes, digest, digest_at_end, digest_later, checksums_or_expiry, none] }
              message: { type: string }
        notes: { type: array, items: { type: string } }
        last_problem:
          type: object
          nullable: true
          required: [time, type, message]
          properties:
            time: { type: number }
            type: { type: string, enum: [fallback, download_failed] }
            message: { type: string }
    CommandState:
      type: string
      enum: [waiting, resolving, fetching, done, failed, refused, too_old, unreachable]
    NetBench:
      type: object
      required: [id, size, prepared_bytes, ended, succeeded, problem, nodes]
      properties:
        id: { type: integer }
        size: { type: integer }
        prepared_bytes: { type: integer, description: how much of the test blob this node has written }
        disk_bytes_per_second: { type: integer, nullable: true, description: "of writes to this node's data directory; null for a size below 32 MiB" }
        ended: { type: boolean }
        succeeded: { type: boolean }
        problem: { type: string }
        nodes:
          type: array
          items:
            type: object
            required: [name, id, zone, state, problem, size, have_bytes, bytes_per_second, seconds_left, round_trip_seconds]
            properties:
              name: { type: string }
              id: { type: string }
              zone: { type: string }
              state: { $ref: "#/components/schemas/CommandState" }
              problem: { type: string }
              size: { type: integer }
              have_bytes: { type: integer }
              bytes_per_second: { type: integer }
              seconds_left: { type: integer, nullable: true }
              round_trip_seconds: { type: number, nullable: true }
              connections: { type: integer, nullable: true, description: the TCP connections that carried most of the bytes }
              limit:
                type: string
                nullable: true
                enum: [connection, link, processors, disk, max_upload, unknown, null]
                description: what limits the pair; null until the node is done
