# The HTTP and WebSocket interface of Conclave, as GET /openapi.json serves it (openapi.go). It is
# written by hand, to be read, and held to the truth by openapi_test.go: every route of
# routes.go is here and the reverse, and what the tests of this package send and get
# fits. Sets of answers that many routes share stand under x-answers, which is not
# served. A GET answers HEAD too, streams and /metrics excepted.
# testdata/generated/check makes sure that code generators accept it. They need a different name for each component.
# They make a field with a `default` required, and lose the fields of an object with `anyOf` or `oneOf`. So a field's
# default is in its description, and a request body says with `if` and `else` which fields it needs.
openapi: 3.1.0
info:
  title: Conclave
  version: "1"
  summary: A strongly consistent session store for realtime rooms.
  description: |
    Everyone in a room shares its state: stores of keys and values, locks, peers and messages. Any node can serve any
    request.

    **Numbers.** Revisions, versions and fencing tokens (fences) are integers below 2^53. Durations are integers in
    milliseconds, in fields and parameters that end in `_ms`. Times are RFC 3339 with milliseconds, in UTC.

    **Names.** In a path, each name is one percent-encoded segment, so the key `a/b` is written `a%2Fb`. A plus
    sign is literal in a path, but a space in a query string.

    **Validation.** Query parameters and body fields that are not described here are refused with `bad_request`, as is a
    repeated parameter that is not a list. Clients must ignore response fields that they do not know. An unsupported
    method returns 405 and `bad_request`. A body is limited to 2 MiB. A trailing slash, and a body in a request that
    takes none, are refused.

    **Guards.** A proxy may drop headers that it does not know. To rule that out, name the ones that you send in
    Content-Type, also without a body: `application/json; guards=fences.session`. The names are `fences`, `session`,
    `idempotency-key`, `if-match` and `if-none-match`. If a named header is missing, the request is refused with
    `bad_request` and the reason `missing_guard`.

    **Errors** are problem details (RFC 9457), with a `code` from a fixed list and a `retry` field that says whether a
    retry can help.

    **Features.** Anything newer than version 1 is available when `GET /v1` lists it under `features`.
  license: {name: Apache 2.0, identifier: Apache-2.0}
servers:
  - {url: /, description: This node}
security:
  - {}
  - token: []
tags:
  - {name: server, description: "The node and its health."}
  - {name: rooms, description: A room has a session from the first join or PUT until that session ends. Everything in a room belongs to its session.}
  - {name: stores, description: "Stores of keys and values."}
  - {name: keys, description: "One key of a store."}
  - {name: transactions, description: "Several operations that are applied atomically, at one revision."}
  - {name: locks, description: "Leases on keys. Only the lock's owner can write a locked key, and only with its fencing token."}
  - {name: peers, description: The participants of a room.}
  - {name: messages, description: Broadcasts that are ordered together with state changes.}
  - {name: streams, description: "Live streams of the events of one room, or of many."}
  - {name: policy, description: "Access policies, which define what each role may do. For operators."}
  - {name: webhooks, description: "Webhooks that the servers send to an app's backend, and those that they receive from LiveKit."}
  - {name: cluster, description: "The cluster's members, for operators."}

x-answers:
  any: &any
    "400": {$ref: "#/components/responses/BadRequest"}
    "401": {$ref: "#/components/responses/Unauthenticated"}
    "403": {$ref: "#/components/responses/Forbidden"}
    "429": {$ref: "#/components/responses/RateLimited"}
    "500": {$ref: "#/components/responses/Internal"}
    "503": {$ref: "#/components/responses/Unavailable"}
  read: &read # of something in a room
    <<: *any
    "404": {$ref: "#/components/responses/NotFound"}
    "410": {$ref: "#/components/responses/SessionEnded"}
  change: &change # through the log
    <<: *any
    "413": {$ref: "#/components/responses/LimitExceeded"}
    "504": {$ref: "#/components/responses/UnknownOutcome"}
  write: &write # in a room
    <<: [*change, *read]
    "412": {$ref: "#/components/responses/Failed"}
  keyed: &keyed # of keys, which may be locked or other than expected
    <<: *write
    "423": {$ref: "#/components/responses/Locked"}
  computed: &computed # from what is there, which may be of the wrong type
    <<: *keyed
    "409": {$ref: "#/components/responses/Refused"}
  member: &member # a change of membership
    <<: *any
    "404": {$ref: "#/components/responses/NotFound"}
    "412": {$ref: "#/components/responses/Failed"}
    "413": {$ref: "#/components/responses/LimitExceeded"}
    "504": {$ref: "#/components/responses/UnknownOutcome"}
    "200": {$ref: "#/components/responses/ClusterResponse"}

paths:
  /v1:
    get:
      operationId: getServer
      tags: [server]
      summary: Get the server's version and features
      responses:
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/RateLimited"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "200":
          description: Information about the server.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Server"}}}
  /livez:
    get:
      operationId: getLive
      tags: [server]
      summary: Check liveness
      responses:
        "403": {$ref: "#/components/responses/Forbidden"}
        "200":
          description: The process is responding.
          content:
            application/json:
              schema: {type: object, properties: {live: {type: boolean, const: true}}, required: [live]}
  /readyz:
    get:
      operationId: getReady
      tags: [server]
      summary: Check readiness
      responses:
        "403": {$ref: "#/components/responses/Forbidden"}
        "200":
          description: The node is ready for clients.
          content: {application/json: {schema: {$ref: "#/components/schemas/Ready"}}}
        "503":
          description: The node is not ready, for the reasons given.
          content: {application/json: {schema: {$ref: "#/components/schemas/Ready"}}}
  /statusz:
    get:
      operationId: getStatus
      tags: [server]
      summary: Check whether the cluster needs an operator
      description: For uptime checkers. Do not route clients or restart nodes by it. Only operators and monitoring get the reasons.
      responses:
        "403": {$ref: "#/components/responses/Forbidden"}
        "200":
          description: The node is ready, and the cluster's status has no warning.
          content: {application/json: {schema: {$ref: "#/components/schemas/Ready"}}}
        "503":
          description: The node is not ready, a member is down, or the status has a warning.
          content: {application/json: {schema: {$ref: "#/components/schemas/Ready"}}}
  /metrics:
    get:
      operationId: getMetrics
      tags: [server]
      summary: Get Prometheus metrics
      responses:
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/RateLimited"}
        "200":
          description: >-
            The Prometheus text format. Labels contain routes and codes, but never the names of rooms or keys.
          content: {text/plain: {schema: {type: string}}}
  /debug/pprof/{name}:
    get:
      operationId: getProfile
      tags: [server]
      summary: Get a profile of this node's process, for `go tool pprof`
      description: A node records one profile at a time.
      parameters:
        - name: name
          in: path
          required: true
          description: "`profile` is the CPU profile. `trace` is for `go tool trace`."
          schema: {type: string, enum: [allocs, goroutine, heap, mutex, profile, threadcreate, trace]}
        - name: seconds
          in: query
          description: >-
            How long to record, at most 10 seconds for `trace`. By default, `profile` records for 30 seconds, `trace`
            for one, and the others cover the time since the node started.
          schema: {type: integer, format: int64, minimum: 1, maximum: 60}
        - name: debug
          in: query
          description: The values 1 and 2 return text.
          schema: {type: integer, format: int64, minimum: 0, maximum: 2}
        - name: gc
          in: query
          description: With 1, `heap` runs a garbage collection first.
          schema: {type: integer, format: int64, minimum: 0, maximum: 1}
      responses:
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "200":
          description: The profile.
          content: {application/octet-stream: {schema: {type: string, format: binary}}, text/plain: {schema: {type: string}}}
  /v1/log-level:
    get:
      operationId: getLogLevel
      tags: [server]
      summary: Get this node's log level
      responses: &logLevel
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "500": {$ref: "#/components/responses/Internal"}
        "200":
          description: The current log level.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/LogLevel"}}}
    put:
      operationId: putLogLevel
      tags: [server]
      summary: Set this node's log level
      description: Other nodes are not affected. After a restart, the node returns to its configured level.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/LogLevel"}}}
      responses: {<<: *logLevel}
  /sdk/client.js:
    get:
      operationId: getClientJS
      tags: [server]
      summary: Get the browser client, which any origin may load
      parameters:
        - {name: If-None-Match, in: header, schema: {type: string}}
      responses:
        "404": {$ref: "#/components/responses/NotFound"}
        "429": {$ref: "#/components/responses/RateLimited"}
        "304": {description: The client has not changed.}
        "200":
          description: One JavaScript module without imports.
          headers:
            ETag: {required: true, schema: {type: string}}
          content: {text/javascript: {schema: {type: string}}}
  /openapi.json:
    get:
      operationId: getOpenAPI
      tags: [server]
      summary: Get this OpenAPI document
      responses:
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/RateLimited"}
        "200":
          description: OpenAPI 3.1.
          content:
            application/json:
              schema: {type: object, required: [openapi, info, paths], additionalProperties: true}

  /:
    get:
      operationId: getHome
      tags: [server]
      summary: Get the page that links to the console and the manual
      responses:
        "429": {$ref: "#/components/responses/RateLimited"}
        "200":
          description: The page.
          content: {text/html: {schema: {type: string}}}
  /console:
    get:
      operationId: findConsole
      tags: [server]
      summary: Redirect to the console
      responses:
        "429": {$ref: "#/components/responses/RateLimited"}
        "302": {description: The console is at `/console/`.}
  /console/:
    get:
      operationId: getConsole
      tags: [server]
      summary: Get the operator console
      description: >-
        It is served on the operator port, if the node has one. The page itself contains no data, so it needs no token.
      parameters:
        - {name: If-None-Match, in: header, schema: {type: string}}
      responses:
        "404": {$ref: "#/components/responses/NotFound"}
        "429": {$ref: "#/components/responses/RateLimited"}
        "304": {description: The page has not changed.}
        "200":
          description: The page.
          content: {text/html: {schema: {type: string}}}
  /console/{file}:
    get:
      operationId: getConsoleFile
      tags: [server]
      summary: Get a static file of the console
      parameters:
        - {name: file, in: path, required: true, schema: {type: string}}
        - {name: If-None-Match, in: header, schema: {type: string}}
      responses:
        "404": {$ref: "#/components/responses/NotFound"}
        "429": {$ref: "#/components/responses/RateLimited"}
        "304": {description: The file has not changed.}
        "200":
          description: The file, compressed if the request accepts gzip.
          content:
            text/html: {schema: {type: string}}
            text/javascript: {schema: {type: string}}
            text/css: {schema: {type: string}}
            image/svg+xml: {schema: {type: string}}
  /v1/caller:
    get:
      operationId: getCaller
      tags: [server]
      summary: Get the caller's identity, and the parts of the API that it may use on this port
      description: This route needs no leader, and also accepts the monitoring secret.
      responses:
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/RateLimited"}
        "500": {$ref: "#/components/responses/Internal"}
        "200":
          description: The caller.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Caller"}}}
  /v1/rooms:
    get:
      operationId: listRooms
      tags: [rooms]
      summary: List the rooms that have a live session
      parameters:
        - name: sort
          in: query
          description: >-
            Adds `bytes` and `writes` to each room. A numeric sort is descending, and cannot be combined with `after`.
          schema: {type: string, enum: [name, peers, bytes, writes]}
        - name: offset
          in: query
          description: >-
            Starts the page at this position, and adds `total` and each room's figures. The node caches its sorted list
            for three seconds, so a new room may be missing for that long, and a page is shorter if rooms have ended.
          schema: {type: integer, format: int64, minimum: 0}
        - name: contains
          in: query
          description: Lists only rooms whose names contain this text, ignoring case. Pagination then uses `offset`.
          schema: {type: string, maxLength: 256}
        - name: key
          in: query
          description: >-
            Adds `entries` to each room: those with these keys, or with these prefixes followed by `*`. All rooms of a
            page are read at one revision, and a page ends before it exceeds one megabyte. A room with more than 4 MiB
            of such entries is refused (`room_entries_bytes`). For servers and operators, and not possible with `sort`,
            `offset` or `contains`. Feature `prefix_events`.
          schema: {type: array, items: {$ref: "#/components/schemas/Pattern"}}
        - name: store
          in: query
          description: The store of `key`, instead of `default`. Without `key`, it adds all entries of the store.
          schema: {$ref: "#/components/schemas/Store"}
        - {$ref: "#/components/parameters/prefix"}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/after"}
        - {$ref: "#/components/parameters/consistency"}
        - {$ref: "#/components/parameters/min_rev"}
      responses:
        <<: *any
        "413": {$ref: "#/components/responses/LimitExceeded"}
        "200":
          description: A page of rooms.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Rooms"}}}
  /v1/rooms/{room}:
    parameters: &inRoom
      - {$ref: "#/components/parameters/roomParameter"}
      - {$ref: "#/components/parameters/Conclave-Session"}
      - {$ref: "#/components/parameters/Conclave-Peer"}
      - {$ref: "#/components/parameters/Conclave-Peer-Key"}
    get:
      operationId: getRoom
      tags: [rooms]
      summary: Get a room's live session
      description: "Needs `read: true` and `peers: true`, because its counts cover the whole room."
      parameters: &reads
        - {$ref: "#/components/parameters/consistency"}
        - {$ref: "#/components/parameters/min_rev"}
      responses:
        <<: *read
        "200":
          description: The session.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Room"}}}
    put:
      operationId: openRoom
      tags: [rooms]
      summary: Open a session before anybody joins
      description: >-
        `stores` is the session's initial content. Empty stores count towards the limit, and if any value is refused, no
        session is opened. Until the first peer joins, the session ends once no lock is held and nothing has been
        written for the idle timeout. A room that is already open is left unchanged, except for `lasting`, `raise`
        and `keep`.
      parameters:
        - {$ref: "#/components/parameters/Idempotency-Key"}
        - {$ref: "#/components/parameters/Idempotency-Floor"}
        - {$ref: "#/components/parameters/Conclave-Fences"}
        - {$ref: "#/components/parameters/Conclave-Audit"}
      requestBody:
        content: {application/json: {schema: {$ref: "#/components/schemas/Open"}}}
      responses:
        <<: *write
        "200":
          description: The session was already open.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: &opened
            application/json:
              schema:
                anyOf:
                  - {$ref: "#/components/schemas/Room"}
                  - {$ref: "#/components/schemas/RoomOver"}
        "201":
          description: The session was opened.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: *opened
    delete:
      operationId: endRoom
      tags: [rooms]
      summary: End the session now
      description: Send Conclave-Session or an Idempotency-Key, so that a retry cannot end the room's next session.
      parameters:
        - {$ref: "#/components/parameters/Idempotency-Key"}
        - {$ref: "#/components/parameters/Idempotency-Floor"}
        - {$ref: "#/components/parameters/Conclave-Fences"}
        - {$ref: "#/components/parameters/Conclave-Audit"}
      responses:
        <<: *write
        "200": {$ref: "#/components/responses/DoneResponse"}

  /v1/rooms/{room}/fit:
    parameters: *inRoom
    get:
      operationId: getFit
      tags: [rooms]
      summary: Check quotas before a series of writes
      description: >-
        Fails if the quota of the policy, cluster or caller would stop them. It reserves nothing, and needs the rights
        to get the room.
      parameters:
        - {name: keys, in: query, description: The number of the room's keys afterwards., schema: &extent {type: integer, format: int64, minimum: 0, maximum: 2147483647}}
        - {name: bytes, in: query, description: The size of its keys and values afterwards., schema: *extent}
        - {name: growing_keys, in: query, description: How many of its entries are new or larger., schema: *extent}
        - {name: growing_bytes, in: query, description: The size of those., schema: *extent}
        - {name: lasting, in: query, description: The room also becomes persistent., schema: {type: boolean}}
        - {name: reopen, in: query, description: A new session with this profile replaces the live one., schema: {type: string}}
        - {$ref: "#/components/parameters/consistency"}
        - {$ref: "#/components/parameters/min_rev"}
      responses:
        <<: *read
        "413": {$ref: "#/components/responses/LimitExceeded"}
        "200":
          description: The room's limits on this caller's entries, to compare.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Limits"}}}
  /v1/rooms/{room}/history:
    parameters: *inRoom
    get:
      operationId: getHistory
      tags: [rooms]
      summary: List recent changes and deletions, with their authors
      description: The history comes from the recent events that this node keeps. For servers and operators.
      parameters:
        - name: store
          in: query
          description: The default is all stores, or the store `default` if `key` is given.
          schema: {$ref: "#/components/schemas/Store"}
        - {name: key, in: query, schema: {$ref: "#/components/schemas/Key"}}
        - name: limit
          in: query
          description: A transaction is never split, so a page may have more events than this.
          schema: {type: integer, format: int64, minimum: 1, maximum: 1000, default: 100}
        - name: all
          in: query
          description: >-
            Returns all events that an observer receives. Lock, peer and session events then have `by` and `at`, and
            lock events have the owner's `user`. A put or delete has the `previous` value, if the node still has it.
          schema: {type: boolean}
        - {name: before, in: query, description: Only events before this revision., schema: {type: integer, format: int64, minimum: 1}}
        - {$ref: "#/components/parameters/consistency"}
        - {$ref: "#/components/parameters/min_rev"}
      responses:
        <<: *read
        "200":
          description: The latest events, oldest first.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/History"}}}
  /v1/rooms/{room}/refusals:
    parameters:
      - {$ref: "#/components/parameters/roomParameter"}
      - name: Conclave-Session
        in: header
        description: The session of the calling peer. It does not filter the list.
        schema: {$ref: "#/components/schemas/ID"}
      - {$ref: "#/components/parameters/Conclave-Peer"}
      - {$ref: "#/components/parameters/Conclave-Peer-Key"}
    get:
      operationId: listRefusals
      tags: [rooms]
      summary: List recently refused writes, with the reasons
      description: >-
        The nodes keep these in memory for up to a day, and the response combines all nodes. The room needs no live
        session. A request for a passive lock that was taken, or whose room had ended, is not listed. For servers and
        operators.
      responses:
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/RateLimited"}
        "500": {$ref: "#/components/responses/Internal"}
        "200":
          description: The refused writes, oldest first.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/RefusedWrites"}}}
  /v1/sessions:
    get:
      operationId: listSessions
      tags: [rooms]
      summary: List recently ended sessions, or the sessions of a user
      description: >-
        This node keeps them in memory for up to a day. For servers and operators, within the rooms that their tokens
        cover.
      parameters:
        - {name: room, in: query, description: "Lists only this room's sessions, at most 20, with their users.", schema: {$ref: "#/components/schemas/Key"}}
        - {name: contains, in: query, description: Only rooms whose names contain this text., schema: {$ref: "#/components/schemas/Key"}}
        - {name: user, in: query, description: "Only sessions in which this user is or was, including live ones.", schema: {$ref: "#/components/schemas/Key"}}
        - {name: limit, in: query, schema: {type: integer, format: int64, minimum: 1, maximum: 1000, default: 100}}
        - {$ref: "#/components/parameters/consistency"}
        - {$ref: "#/components/parameters/min_rev"}
      responses:
        <<: *any
        "200":
          description: Live sessions first, then those that have ended, newest first.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Sessions"}}}
  /v1/rooms/{room}/stores:
    parameters: *inRoom
    get:
      operationId: listStores
      tags: [stores]
      summary: List the stores of a session
      description: Lists only the stores in which the caller may read every key.
      parameters: *reads
      responses:
        <<: *read
        "200":
          description: The stores that have entries, and the default store.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Stores"}}}
  /v1/rooms/{room}/stores/{store}:
    parameters: &inStore
      - {$ref: "#/components/parameters/roomParameter"}
      - {$ref: "#/components/parameters/storeParameter"}
      - {$ref: "#/components/parameters/Conclave-Session"}
      - {$ref: "#/components/parameters/Conclave-Peer"}
      - {$ref: "#/components/parameters/Conclave-Peer-Key"}
    get:
      operationId: listEntries
      tags: [stores]
      summary: List the entries of a store, sorted by key
      parameters:
        - name: all
          in: query
          description: >-
            Returns the whole list at one revision, instead of a page. It cannot be combined with `limit`, and gets
            `batch_bytes` in a batch. The node may break off the response if it is read so slowly that the room's
            content is replaced meanwhile.
          schema: {type: boolean}
        - {$ref: "#/components/parameters/prefix"}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/after"}
        - {$ref: "#/components/parameters/consistency"}
        - {$ref: "#/components/parameters/min_rev"}
      responses:
        <<: *read
        "200":
          description: A page of entries, or all of them.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Entries"}}}
    put:
      operationId: replaceStore
      tags: [stores]
      summary: Replace the contents of a store
      description: >-
        The replacement is atomic. Keys whose values are already equal are left unchanged. If a locked key would change,
        the request is refused with `locked`, unless `fences` has its fencing token.
      parameters:
        - {$ref: "#/components/parameters/Idempotency-Key"}
        - {$ref: "#/components/parameters/Idempotency-Floor"}
        - {$ref: "#/components/parameters/Conclave-Fences"}
        - {$ref: "#/components/parameters/Conclave-Audit"}
        - {$ref: "#/components/parameters/ownerParameter"}
        - {$ref: "#/components/parameters/open_ms"}
        - {$ref: "#/components/parameters/lasting"}
        - name: fences
          in: query
          description: "The fencing tokens of locked keys, as JSON: `{\"key\": fence}`."
          content: {application/json: {schema: {$ref: "#/components/schemas/Fences"}}}
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Values"}}}
      responses:
        <<: *keyed
        "200": {$ref: "#/components/responses/DoneResponse"}
    patch:
      operationId: mergeStore
      tags: [stores]
      summary: Set some keys of a store and delete others
      parameters:
        - {$ref: "#/components/parameters/Idempotency-Key"}
        - {$ref: "#/components/parameters/Idempotency-Floor"}
        - {$ref: "#/components/parameters/Conclave-Fences"}
        - {$ref: "#/components/parameters/Conclave-Audit"}
        - {$ref: "#/components/parameters/ownerParameter"}
        - {$ref: "#/components/parameters/open_ms"}
        - {$ref: "#/components/parameters/lasting"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                set: {$ref: "#/components/schemas/Values"}
                delete: {type: array, maxItems: 20000, items: {$ref: "#/components/schemas/Key"}}
                fences: {$ref: "#/components/schemas/Fences"}
                as_put: {$ref: "#/components/schemas/AsPut"}
              if: {anyOf: [{required: [set]}, {required: [delete]}]}
              else: false
              additionalProperties: false
      responses:
        <<: *keyed
        "200": {$ref: "#/components/responses/DoneResponse"}

  /v1/rooms/{room}/stores/{store}/keys/{key}:
    parameters:
      - {$ref: "#/components/parameters/roomParameter"}
      - {$ref: "#/components/parameters/storeParameter"}
      - {$ref: "#/components/parameters/keyParameter"}
      - {$ref: "#/components/parameters/Conclave-Session"}
      - {$ref: "#/components/parameters/Conclave-Peer"}
      - {$ref: "#/components/parameters/Conclave-Peer-Key"}
    get:
      operationId: getKey
      tags: [keys]
      summary: Read a key
      parameters:
        - {$ref: "#/components/parameters/consistency"}
        - {$ref: "#/components/parameters/min_rev"}
        - {$ref: "#/components/parameters/raw"}
        - name: If-None-Match
          in: header
          description: A comma-separated list of entity tags. The response is 304 if the entry's revision is among them.
          schema: {type: string}
      responses:
        <<: *read
        "200":
          description: The entry, or with `raw` only the bytes of its value.
          headers: &entryHeaders
            Conclave-Rev: {$ref: "#/components/headers/Rev"}
            ETag: {$ref: "#/components/headers/EntryTag"}
          content:
            application/json:
              schema:
                anyOf:
                  - {$ref: "#/components/schemas/Entry"}
                  - {$ref: "#/components/schemas/Value"}
        "304":
          description: The entry still has a revision that If-None-Match names.
          headers: *entryHeaders
    put:
      operationId: putKey
      tags: [keys]
      summary: Write a key
      description: A write without `ttl_ms` or `bind` clears the entry's previous TTL or binding.
      parameters: &keyWrite
        - {$ref: "#/components/parameters/Idempotency-Key"}
        - {$ref: "#/components/parameters/Idempotency-Floor"}
        - {$ref: "#/components/parameters/Conclave-Fences"}
        - {$ref: "#/components/parameters/Conclave-Audit"}
        - {$ref: "#/components/parameters/If-Match"}
        - {$ref: "#/components/parameters/If-None-Match"}
        - {$ref: "#/components/parameters/if_version"}
        - {$ref: "#/components/parameters/fenceParameter"}
        - {$ref: "#/components/parameters/ownerParameter"}
        - {$ref: "#/components/parameters/open_ms"}
        - {$ref: "#/components/parameters/lasting"}
        - {$ref: "#/components/parameters/ttl_ms"}
        - {$ref: "#/components/parameters/bind"}
      requestBody:
        description: The value. It is stored byte for byte, except for whitespace between tokens.
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Value"}}}
      responses:
        <<: *keyed
        "200":
          description: The key was changed.
          headers: *entryHeaders
          content: {application/json: {schema: {$ref: "#/components/schemas/Written"}}}
        "201":
          description: The key was created.
          headers: *entryHeaders
          content: {application/json: {schema: {$ref: "#/components/schemas/Written"}}}
    patch:
      operationId: patchKey
      tags: [keys]
      summary: Update a key based on its current value
      description: >-
        The servers compute the value when they apply the write, so concurrent updates are never lost. A write that
        changes nothing creates no revision, and returns the entry's revision. Without `ttl_ms` and `bind`, the entry
        keeps its TTL and binding. A missing Content-Type, or curl's default, is treated as `application/json`.
      parameters: *keyWrite
      requestBody:
        required: true
        content:
          application/json:
            schema:
              description: >-
                `update` appends an array to an array, merges an object's fields into an object, and replaces anything
                else. `append` adds items to the end of an array, and with `unique` skips those that it already
                contains. `remove` removes the items that equal any of the given ones. `add` adds a number.
              type: object
              properties:
                update: {$ref: "#/components/schemas/Value"}
                append: {type: array, items: {}}
                unique: {type: boolean}
                remove: {type: array, items: {}}
                add: {type: number}
                initial: {$ref: "#/components/schemas/Initial"}
                path: {$ref: "#/components/schemas/FieldPath"}
                min: {$ref: "#/components/schemas/Bound"}
                max: {$ref: "#/components/schemas/Bound"}
                max_length: {$ref: "#/components/schemas/MaxLength"}
              if: {oneOf: [{required: [update]}, {required: [append]}, {required: [remove]}, {required: [add]}]}
              else: false
              additionalProperties: false
          application/merge-patch+json:
            schema: {description: A JSON merge patch (RFC 7396)., $ref: "#/components/schemas/Value"}
          application/json-patch+json:
            schema: {$ref: "#/components/schemas/JSONPatch"}
      responses:
        <<: *computed
        "200":
          description: The key's new state.
          headers: &computedHeaders
            Conclave-Rev: {$ref: "#/components/headers/Rev"}
            ETag:
              description: >-
                The entry's revision in quotation marks. It is absent if there is no entry, for example after a `remove`
                on a missing key.
              schema: {$ref: "#/components/schemas/Tag"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Computed"}}}
        "201":
          description: The key was created.
          headers: *computedHeaders
          content: {application/json: {schema: {$ref: "#/components/schemas/Computed"}}}
        "415":
          description: "`bad_request`: the body has an unsupported media type."
          headers: {Accept-Patch: {description: The supported media types for a patch., required: true, schema: {type: string}}}
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
    delete:
      operationId: deleteKey
      tags: [keys]
      summary: Delete a key
      description: It is not an error if the key does not exist.
      parameters:
        - {$ref: "#/components/parameters/Idempotency-Key"}
        - {$ref: "#/components/parameters/Idempotency-Floor"}
        - {$ref: "#/components/parameters/Conclave-Fences"}
        - {$ref: "#/components/parameters/Conclave-Audit"}
        - {$ref: "#/components/parameters/If-Match"}
        - {$ref: "#/components/parameters/If-None-Match"}
        - {$ref: "#/components/parameters/if_version"}
        - {$ref: "#/components/parameters/fenceParameter"}
        - {$ref: "#/components/parameters/ownerParameter"}
        - {$ref: "#/components/parameters/open_ms"}
        - {$ref: "#/components/parameters/lasting"}
      responses:
        <<: *keyed
        "200":
          description: The key no longer exists.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Deleted"}}}

  /v1/rooms/{room}/txn:
    parameters: *inRoom
    post:
      operationId: transact
      tags: [transactions]
      summary: Run a transaction
      description: >-
        If all conditions hold, `then` runs, and otherwise `else`. The branch's operations are applied atomically, at
        one revision for each changed room. Each written room needs a session, unless `lasting` or `open_ms` opens one
        for it. If either branch writes another room than that of the URL, `acquire` and `release` are refused.
      parameters:
        - {$ref: "#/components/parameters/Idempotency-Key"}
        - {$ref: "#/components/parameters/Idempotency-Floor"}
        - {$ref: "#/components/parameters/Conclave-Fences"}
        - {$ref: "#/components/parameters/Conclave-Audit"}
        - {$ref: "#/components/parameters/ownerParameter"}
        - {$ref: "#/components/parameters/open_ms"}
        - {$ref: "#/components/parameters/lasting"}
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Txn"}}}
      responses:
        <<: *computed
        "200":
          description: A branch was applied.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/TxnResult"}}}

  /v1/rooms/{room}/locks:
    parameters: *inRoom
    get:
      operationId: listLocks
      tags: [locks]
      summary: List the locks that are held or waited for
      description: Locks are sorted by store and key. For `prefix` and `after`, a lock's name is `<store>/<key>`.
      parameters:
        - {name: who, in: query, description: Identifies the owners. For servers and operators., schema: {type: boolean}}
        - {$ref: "#/components/parameters/prefix"}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/after"}
        - {$ref: "#/components/parameters/consistency"}
        - {$ref: "#/components/parameters/min_rev"}
      responses:
        <<: *read
        "200":
          description: A page of locks.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Locks"}}}
  /v1/rooms/{room}/locks/{store}/{key}:
    parameters:
      - {$ref: "#/components/parameters/roomParameter"}
      - {$ref: "#/components/parameters/storeParameter"}
      - {$ref: "#/components/parameters/keyParameter"}
      - {$ref: "#/components/parameters/Conclave-Session"}
      - {$ref: "#/components/parameters/Conclave-Peer"}
      - {$ref: "#/components/parameters/Conclave-Peer-Key"}
    get:
      operationId: getLock
      tags: [locks]
      summary: Get a lock, or validate a fencing token
      parameters:
        - {$ref: "#/components/parameters/fenceParameter"}
        - {$ref: "#/components/parameters/ownerParameter"}
        - {$ref: "#/components/parameters/consistency"}
        - {$ref: "#/components/parameters/min_rev"}
      responses:
        <<: *read
        "200":
          description: >-
            The lock. With `fence`, the response says whether that token belongs to a current grant, and with `owner`
            also whether that owner holds it.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content:
            application/json:
              schema:
                oneOf:
                  - {$ref: "#/components/schemas/Lock"}
                  - {$ref: "#/components/schemas/Valid"}
    post:
      operationId: acquireLock
      tags: [locks]
      summary: Acquire a lock
      description: |
        The request waits in the queue for up to `wait_ms`. With 0, it fails with `locked` if the lock is held. If the
        connection closes before the response, the place in the queue or the grant is lost. After waiting, renew the
        lease immediately. A holder that acquires the lock again gets the same fencing token, and renews its lease.

        A retry with the same Idempotency-Key has the same owner, and takes over the place in the queue or renews the
        grant. If the place was lost, it queues again. If the grant or its session has ended, it fails with `not_holder`.
      parameters:
        - {$ref: "#/components/parameters/Idempotency-Key"}
        - {$ref: "#/components/parameters/Idempotency-Floor"}
        - {$ref: "#/components/parameters/Conclave-Fences"}
        - {$ref: "#/components/parameters/Conclave-Audit"}
        - {$ref: "#/components/parameters/open_ms"}
        - {$ref: "#/components/parameters/lasting"}
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Acquire"}}}
      responses:
        <<: *write
        "409": {$ref: "#/components/responses/Refused"}
        "423": {$ref: "#/components/responses/Locked"}
        "200":
          description: The lock is held.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Grant"}}}
    put:
      operationId: renewLock
      tags: [locks]
      summary: Renew a lease
      description: The lease's TTL restarts now. Nothing is written to the Raft log.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                fence: {$ref: "#/components/schemas/Fence"}
                owner: {$ref: "#/components/schemas/Owner"}
              required: [fence]
              additionalProperties: false
      responses:
        <<: *read
        "409": {$ref: "#/components/responses/Refused"}
        "413": {$ref: "#/components/responses/LimitExceeded"}
        "200": {$ref: "#/components/responses/LeftResponse"}
    delete:
      operationId: releaseLock
      tags: [locks]
      summary: Release a lock, or break it
      parameters:
        - {$ref: "#/components/parameters/Idempotency-Key"}
        - {$ref: "#/components/parameters/Idempotency-Floor"}
        - {$ref: "#/components/parameters/Conclave-Fences"}
        - {$ref: "#/components/parameters/Conclave-Audit"}
        - {$ref: "#/components/parameters/fenceParameter"}
        - {$ref: "#/components/parameters/ownerParameter"}
        - name: break
          in: query
          description: >-
            Ends all grants and any lock delay, whoever holds the lock. With `fence`, it ends only that grant.
          allowEmptyValue: true
          schema: {$ref: "#/components/schemas/Flag"}
      responses:
        <<: *write
        "409": {$ref: "#/components/responses/Refused"}
        "200": {$ref: "#/components/responses/DoneResponse"}

  /v1/rooms/{room}/peers:
    parameters: *inRoom
    get:
      operationId: listPeers
      tags: [peers]
      summary: List the peers of a room, sorted by id
      parameters:
        - &whichNode {name: who, in: query, description: Adds the `node` that serves each peer. For servers and operators., schema: {type: boolean}}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/after"}
        - {$ref: "#/components/parameters/consistency"}
        - {$ref: "#/components/parameters/min_rev"}
      responses:
        <<: *read
        "200":
          description: A page of peers.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Peers"}}}
    post:
      operationId: join
      tags: [peers]
      summary: Join without a WebSocket
      description: Starts a session if the room has none. The peer leaves if it sends no heartbeat within its TTL.
      parameters:
        - {$ref: "#/components/parameters/Idempotency-Key"}
        - {$ref: "#/components/parameters/Idempotency-Floor"}
        - {$ref: "#/components/parameters/Conclave-Fences"}
        - {$ref: "#/components/parameters/Conclave-Audit"}
        - {$ref: "#/components/parameters/open_ms"}
        - {$ref: "#/components/parameters/lasting"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                name: {$ref: "#/components/schemas/Label"}
                ref: {$ref: "#/components/schemas/Label"}
                data: {$ref: "#/components/schemas/Value"}
                ttl_ms: {type: integer, format: int64, minimum: 1, maximum: 86400000}
              required: [ttl_ms]
              additionalProperties: false
      responses:
        <<: *write
        "201":
          description: The peer, and the key that is needed to act as it.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Joined"}}}
  /v1/rooms/{room}/peers/{peer}:
    parameters: &ofPeer
      - {$ref: "#/components/parameters/roomParameter"}
      - {$ref: "#/components/parameters/peerParameter"}
      - {$ref: "#/components/parameters/Conclave-Session"}
      - {$ref: "#/components/parameters/Conclave-Peer"}
      - {$ref: "#/components/parameters/Conclave-Peer-Key"}
    get:
      operationId: getPeer
      tags: [peers]
      summary: Get a peer
      parameters:
        - *whichNode
        - {$ref: "#/components/parameters/consistency"}
        - {$ref: "#/components/parameters/min_rev"}
      responses:
        <<: *read
        "200":
          description: The peer as others see it.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Peer"}}}
    patch:
      operationId: setPeer
      tags: [peers]
      summary: Update a peer
      description: A request with Conclave-Peer may change only that peer, and not its `role`.
      parameters:
        - {$ref: "#/components/parameters/Idempotency-Key"}
        - {$ref: "#/components/parameters/Idempotency-Floor"}
        - {$ref: "#/components/parameters/Conclave-Fences"}
        - {$ref: "#/components/parameters/Conclave-Audit"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                name: {$ref: "#/components/schemas/Label"}
                ref: {$ref: "#/components/schemas/Label"}
                role: {$ref: "#/components/schemas/Label"}
                data: {$ref: "#/components/schemas/Value"}
              minProperties: 1
              additionalProperties: false
      responses:
        <<: *write
        "200": {$ref: "#/components/responses/DoneResponse"}
    delete:
      operationId: removePeer
      tags: [peers]
      summary: Leave, or remove a peer
      description: >-
        The user in a removed peer's token is banned (`barred`) until the session ends, or for 24 hours in a persistent
        room. Removing a peer with the role `server` or `operator` bans nobody.
      parameters:
        - name: bar
          in: query
          description: "`false` only disconnects the peer, and the user can rejoin immediately."
          schema: {$ref: "#/components/schemas/Flag"}
        - {$ref: "#/components/parameters/Idempotency-Key"}
        - {$ref: "#/components/parameters/Idempotency-Floor"}
        - {$ref: "#/components/parameters/Conclave-Fences"}
        - {$ref: "#/components/parameters/Conclave-Audit"}
      responses:
        <<: *write
        "200": {$ref: "#/components/responses/DoneResponse"}
  /v1/rooms/{room}/peers/{peer}/alive:
    parameters: *ofPeer
    put:
      operationId: keepPeer
      tags: [peers]
      summary: Send a heartbeat for a peer without a WebSocket
      description: >-
        The peer's TTL restarts now. Nothing is written to the Raft log. A detached peer gets `not_found`. A request
        with Conclave-Peer may keep only that peer alive.
      responses:
        <<: *read
        "200": {$ref: "#/components/responses/LeftResponse"}
  /v1/rooms/{room}/barred:
    parameters: *inRoom
    get:
      operationId: listBans
      tags: [peers]
      summary: List the users who are banned from a room
      description: For servers and operators.
      parameters:
        - {$ref: "#/components/parameters/consistency"}
        - {$ref: "#/components/parameters/min_rev"}
      responses:
        <<: *read
        "200":
          description: Sorted by user.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content:
            application/json:
              schema:
                type: object
                properties:
                  barred:
                    type: array
                    items:
                      type: object
                      properties:
                        user: {type: string}
                        until: {type: string, format: date-time, description: Only in a persistent room. Other bans end with the session.}
                      required: [user]
                required: [barred]
  /v1/rooms/{room}/barred/{user}:
    parameters:
      - {$ref: "#/components/parameters/roomParameter"}
      - {name: user, in: path, required: true, schema: {$ref: "#/components/schemas/Key"}}
      - {$ref: "#/components/parameters/Conclave-Session"}
      - {$ref: "#/components/parameters/Conclave-Peer"}
      - {$ref: "#/components/parameters/Conclave-Peer-Key"}
    put:
      operationId: banUser
      tags: [peers]
      summary: Ban a user, who need not be in the room
      description: >-
        For servers and operators. The user's peers are removed. The ban lasts as long as that of a removed peer, and
        does not apply to tokens with the role `server` or `operator`.
      parameters:
        - {$ref: "#/components/parameters/Idempotency-Key"}
        - {$ref: "#/components/parameters/Idempotency-Floor"}
        - {$ref: "#/components/parameters/Conclave-Fences"}
        - {$ref: "#/components/parameters/Conclave-Audit"}
      responses:
        <<: *write
        "200": {$ref: "#/components/responses/DoneResponse"}
    delete:
      operationId: admitUser
      tags: [peers]
      summary: Unban a user
      parameters:
        - {$ref: "#/components/parameters/Idempotency-Key"}
        - {$ref: "#/components/parameters/Idempotency-Floor"}
        - {$ref: "#/components/parameters/Conclave-Fences"}
        - {$ref: "#/components/parameters/Conclave-Audit"}
      responses:
        <<: *write
        "200": {$ref: "#/components/responses/DoneResponse"}

  /v1/rooms/{room}/messages:
    parameters: *inRoom
    post:
      operationId: send
      tags: [messages]
      summary: Send a message
      parameters:
        - {$ref: "#/components/parameters/Idempotency-Key"}
        - {$ref: "#/components/parameters/Idempotency-Floor"}
        - {$ref: "#/components/parameters/Conclave-Fences"}
        - {$ref: "#/components/parameters/Conclave-Audit"}
        - {$ref: "#/components/parameters/open_ms"}
        - {$ref: "#/components/parameters/lasting"}
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Message"}}}
      responses:
        <<: *write
        "200": {$ref: "#/components/responses/DoneResponse"}

  /v1/rooms/{room}/messages/{topic}:
    parameters:
      - {$ref: "#/components/parameters/roomParameter"}
      - &topicInPath {name: topic, in: path, required: true, schema: {$ref: "#/components/schemas/Key"}}
      - {$ref: "#/components/parameters/Conclave-Session"}
      - {$ref: "#/components/parameters/Conclave-Peer"}
      - {$ref: "#/components/parameters/Conclave-Peer-Key"}
    get:
      operationId: listMessages
      tags: [messages]
      summary: List the kept messages of a topic, oldest first
      description: Needs the `receive` permission for the topic. `after` is the id of a message.
      parameters:
        - name: before
          in: query
          description: Pages backwards, from the id of a message or from `end`. `next` is then the `before` of the older page.
          schema: {type: string}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/after"}
        - {$ref: "#/components/parameters/consistency"}
        - {$ref: "#/components/parameters/min_rev"}
      responses:
        <<: *read
        "200":
          description: A page of messages.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/KeptMessages"}}}

  /v1/rooms/{room}/messages/{topic}/{id}:
    parameters:
      - {$ref: "#/components/parameters/roomParameter"}
      - *topicInPath
      - {name: id, in: path, required: true, schema: {$ref: "#/components/schemas/MessageID"}}
      - {$ref: "#/components/parameters/Conclave-Session"}
      - {$ref: "#/components/parameters/Conclave-Peer"}
      - {$ref: "#/components/parameters/Conclave-Peer-Key"}
    delete:
      operationId: deleteMessage
      tags: [messages]
      summary: Delete a kept message
      description: Needs the `delete_message` permission for the topic.
      parameters:
        - {$ref: "#/components/parameters/Idempotency-Key"}
        - {$ref: "#/components/parameters/Idempotency-Floor"}
        - {$ref: "#/components/parameters/Conclave-Fences"}
        - {$ref: "#/components/parameters/Conclave-Audit"}
      responses:
        <<: *write
        "200":
          description: The message was deleted. `existed` says whether it was still kept.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Deleted"}}}

  /v1/rooms/{room}/events:
    parameters:
      - {$ref: "#/components/parameters/roomParameter"}
      - {$ref: "#/components/parameters/Conclave-Session"}
      - {$ref: "#/components/parameters/Conclave-Peer"}
      - {$ref: "#/components/parameters/Conclave-Peer-Key"}
    get:
      operationId: watchEvents
      tags: [streams]
      summary: Stream events as Server-Sent Events
      description: >-
        The stream contains what an observer with this one filter receives: a snapshot, then the events in revision
        order, with occasional bookmarks. The `data` of each event is a Frame. Events, bookmarks and the last page of a
        snapshot have an `id`, which holds the session and the revision at which a request with Last-Event-ID resumes.
        The stream ends when the node drains or has seen no leader for 10 s, and the client should then reconnect. With
        Conclave-Session, the stream is refused if the room has a different session.
      parameters:
        - &keyFilter
          name: key
          in: query
          description: Keys, or prefixes followed by `*`. Without `store`, they refer to the store `default`.
          schema: {type: array, items: {$ref: "#/components/schemas/Pattern"}}
        - &topicFilter
          name: topic
          in: query
          description: Topics of messages, or prefixes followed by `*`.
          schema: {type: array, items: {$ref: "#/components/schemas/Pattern"}}
        - &typeFilter
          name: type
          in: query
          schema: {type: array, items: {$ref: "#/components/schemas/EventType"}}
        - &storeFilter
          name: store
          in: query
          schema: {$ref: "#/components/schemas/Store"}
        - &keptFilter {name: kept, in: query, description: Also send the kept messages of these topics., schema: {type: boolean}}
        - &keptLastFilter
          name: kept_last
          in: query
          description: Like `kept`, but the snapshot has only the last so many messages of each topic.
          schema: {type: integer, format: int64, minimum: 1, maximum: 10000}
        - name: Last-Event-ID
          in: header
          description: >-
            The last `id` that the client received. A revision alone, such as 31, also works. If the stream cannot
            resume there, it begins with a reset: `compacted`, or `session` if the id does not belong to the live
            session.
          schema: {type: string}
        - name: last_event_id
          in: query
          description: The same as Last-Event-ID, for clients that cannot set headers. The header takes precedence.
          schema: {type: string}
      responses:
        <<: *any
        "404": {$ref: "#/components/responses/NotFound"}
        "410": {$ref: "#/components/responses/SessionEnded"}
        "413": {$ref: "#/components/responses/LimitExceeded"}
        "200":
          description: The stream.
          content: {text/event-stream: {schema: {type: string, contentMediaType: application/json, contentSchema: {$ref: "#/components/schemas/Frame"}}}}
  /v1/events:
    get:
      operationId: watchRooms
      tags: [streams]
      summary: Stream the state and the events of all rooms with a prefix
      description: >-
        The `data` of each Server-Sent Event is a PrefixFrame, and each has an `id`. The stream sends a snapshot of each
        live room, then `synced`. Each matching event after a room's snapshot arrives exactly once, and each room's
        events arrive in order, also before `synced`. A session that starts later begins with its `started` event. The
        stream has no ephemeral messages. It ends when its token expires or is revoked, and when the node drains or has
        seen no leader for 10 s. For servers and operators, who get only the rooms of their token. A node serves 256 such
        streams (`prefix_streams`), and refuses a resume beyond its limits as `unavailable`. Feature `prefix_events`.
      parameters:
        - {name: prefix, in: query, description: "The beginning of the rooms' names. Without it, all rooms match.", schema: {type: string}}
        - *keyFilter
        - *topicFilter
        - *typeFilter
        - *storeFilter
        - *keptFilter
        - *keptLastFilter
        - name: Last-Event-ID
          in: header
          description: >-
            The last `id` that the client received, from any node. The stream then begins with the missed events of the
            sessions that have ended, and continues with the list of live sessions, their missed events and `synced`. A
            live room whose events are no longer kept gets a reset and a snapshot instead.
            All rooms do if the id is from another cluster, or for other rooms or filters.
          schema: {type: string}
        - name: last_event_id
          in: query
          description: The same as Last-Event-ID. The header takes precedence.
          schema: {type: string}
      responses:
        <<: *any
        "413": {$ref: "#/components/responses/LimitExceeded"}
        "200":
          description: The stream.
          content: {text/event-stream: {schema: {type: string, contentMediaType: application/json, contentSchema: {$ref: "#/components/schemas/PrefixFrame"}}}}
  /v1/batch:
    post:
      operationId: sendBatch
      tags: [keys]
      summary: Send several requests at once
      description: >-
        Each part is authorized, limited, audited, counted and answered as if it had come alone, with its own
        `Authorization` or else that of the batch, which must be valid in either case. A batch is not atomic. Its writes
        are applied in order, and its reads and renewals in no order. If a write gets `batch_bytes`, `request_memory`,
        `unauthenticated` or an error of the class `safe`, no later write of its room is attempted: each gets the same
        error, or `unavailable`. After a transaction that was refused before its body was read, that applies to all rooms.
        The response is sent when all parts have finished. If the batch itself is refused with a status from 400 to 499,
        or with 503, no part has run.


        A part may use the routes `stores/{store}`, `stores/{store}/keys/{key}`, `txn`, `locks` and
        `locks/{store}/{key}` of any room. Any other part, and an acquire with `wait_ms` above 0, gets `bad_request`.


        A batch has at most 256 parts (`batch_parts`) and 2 MiB. Its responses share 4 KiB for each part, and at least
        32 KiB, of which each part is sure of 1 KiB. A part gets `limit_exceeded` with the limit `batch_bytes` if its
        body exceeds 32 KiB, or if it or its response does not fit. It has then changed nothing, so send it alone. The
        result of a write that has been applied may exceed the shared space. A batch never waits for memory: if the
        node has none for it, the whole batch gets that error. Feature `batch`; not at the admin port.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Batch"}}}
      responses:
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "413": {$ref: "#/components/responses/LimitExceeded"}
        "429": {$ref: "#/components/responses/RateLimited"}
        "500": {$ref: "#/components/responses/Internal"}
        "200":
          description: The responses, in the order of the requests.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/BatchResponses"}}}
  /v1/renewals:
    post:
      operationId: renewLocks
      tags: [locks]
      summary: Renew many locks at once
      description: >-
        Extends the lease of each lock by its own TTL, in any rooms. It is for `server` and `operator` tokens.
        The body has at most 32 KiB. No item waits for another, and the response lists those that were not
        renewed, for whatever reason. Renew them singly, which tells whether they are still held.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Renewals"}}}
      responses:
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "413": {$ref: "#/components/responses/LimitExceeded"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "200":
          description: All locks that are not listed have been renewed.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/RenewalsResult"}}}
  /v1/seals:
    post:
      operationId: sealWrites
      tags: [keys]
      summary: Make sure that abandoned writes are not applied later
      description: >-
        Uses up idempotency keys of the caller's subject. Send the key after that of each write which you have given up.
        After a success, each such write has either been applied, or will be refused. The request may be repeated, and an
        overload never refuses it. It needs rules 15.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Seals"}}}
      responses:
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "413": {$ref: "#/components/responses/LimitExceeded"}
        "429": {$ref: "#/components/responses/RateLimited"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "504": {$ref: "#/components/responses/UnknownOutcome"}
        "200":
          description: All keys are used up.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/SealsResult"}}}
  /v1/rooms/{room}/socket:
    parameters:
      - {$ref: "#/components/parameters/roomParameter"}
    get:
      operationId: openSocket
      tags: [streams]
      summary: Open a WebSocket
      description: |
        Join the room as a peer, or observe it. Each text frame holds one JSON object. The client sends `SocketRequest`s,
        and the server sends `SocketFrame`s. Because browsers cannot see the status of a failed upgrade, the server
        accepts the upgrade and then refuses the caller with a `CloseCode`. Only a request for an unknown host is refused
        before the upgrade.
      parameters:
        - {name: Upgrade, in: header, required: true, schema: {type: string, enum: [websocket]}}
        - {name: Sec-WebSocket-Version, in: header, required: true, schema: {type: string, enum: ["13"]}}
      responses:
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "500": {$ref: "#/components/responses/Internal"}
        "101": {description: The connection was upgraded to a WebSocket.}

  /v1/policy:
    get:
      operationId: getPolicy
      tags: [policy]
      summary: Get the policy for a room pattern, or all policies
      parameters:
        - {$ref: "#/components/parameters/roomsParameter"}
        - {$ref: "#/components/parameters/consistency"}
        - {$ref: "#/components/parameters/min_rev"}
      responses:
        <<: &operators
          "400": {$ref: "#/components/responses/BadRequest"}
          "401": {$ref: "#/components/responses/Unauthenticated"}
          "403": {$ref: "#/components/responses/Forbidden"}
          "500": {$ref: "#/components/responses/Internal"}
          "503": {$ref: "#/components/responses/Unavailable"}
        "404": {$ref: "#/components/responses/NotFound"}
        "200":
          description: The policy of exactly this pattern. Without `rooms`, all policies.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {oneOf: [{$ref: "#/components/schemas/Policy"}, {$ref: "#/components/schemas/Policies"}]}}}
    put:
      operationId: putPolicy
      tags: [policy]
      summary: Set the policy for a room pattern
      description: Only the longest pattern that matches a room applies to it.
      parameters: &changesPolicy
        - {$ref: "#/components/parameters/roomsParameter"}
        - name: If-Match
          in: header
          description: The revision of the current policy.
          schema: {$ref: "#/components/schemas/Tag"}
        - name: If-None-Match
          in: header
          description: Sets the policy only if this exact pattern has none.
          schema: {type: string, enum: ["*"]}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                roles: {type: object, additionalProperties: true, description: "The actions of each role, as in the policy reference."}
                keep: {type: object, additionalProperties: true, description: The topics that keep their messages.}
                limits: {type: object, additionalProperties: true, description: "A quota of `rooms`, `bytes`, `peers` and `total_writes_per_s` that all rooms under the policy share. The last needs rules 15."}
                reserve: {type: string, description: "The part of each limit, such as `10%`, that only roles with `all` may use."}
                profile: {type: string, description: The limit profile of new sessions.}
                grace: {type: string, description: "The grace period of new sessions, from `1s` to `10m`."}
                version: {type: integer, format: int64, description: "The version of the format, which is 1."}
              required: [roles]
      responses: &policyWrite
        <<: *operators
        "404": {$ref: "#/components/responses/NotFound"}
        "412": {$ref: "#/components/responses/Failed"}
        "413": {$ref: "#/components/responses/LimitExceeded"}
        "504": {$ref: "#/components/responses/UnknownOutcome"}
        "200":
          description: The policy as it is stored.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}, ETag: {$ref: "#/components/headers/EntryTag"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Policy"}}}
    delete:
      operationId: deletePolicy
      tags: [policy]
      summary: Delete a policy
      description: Its rooms get the policy of the next shorter pattern, or the default.
      parameters: *changesPolicy
      responses:
        <<: *policyWrite
        "200": {$ref: "#/components/responses/DoneResponse"}
  /v1/policy/default:
    get:
      operationId: getDefaultPolicy
      tags: [policy]
      summary: Get the built-in roles, which development nodes use when no pattern matches
      responses: &ofThisNode
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/RateLimited"}
        "500": {$ref: "#/components/responses/Internal"}
        "200":
          description: The built-in policy. Its `rev` is 0.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Policy"}}}
  /v1/policy/check:
    post:
      operationId: checkPolicy
      tags: [policy]
      summary: Validate a policy in YAML, and list what it allows
      description: The text is parsed as by `conclave policy set`. Nothing is changed.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                text: {type: string, maxLength: 262144, description: YAML or JSON.}
                rooms: {type: string, description: "The pattern for which the policy is meant. With it, the result has `reached`."}
              required: [text]
              additionalProperties: false
      responses:
        <<: *ofThisNode
        "200":
          description: The result, even if the text is not a valid policy.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/PolicyCheck"}}}
  /v1/policy/test:
    post:
      operationId: testPolicy
      tags: [policy]
      summary: Test whether a caller may perform an action in a room, and which line allows it
      description: >-
        Identify the caller by a token, by `as_peer`, or by role, user, peer and variables. `key` is the object of the
        action: a key, the topic for `send` and `receive`, or the role for `set_role`.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                token: {type: string}
                as_peer: {type: string, description: "A peer that is in the room, with its current role and variables."}
                role: {type: string}
                user: {type: string}
                peer: {type: string}
                vars: {type: object, additionalProperties: {type: string}}
                room: {$ref: "#/components/schemas/Key"}
                action: {type: string}
                store: {$ref: "#/components/schemas/Store"}
                key: {type: string}
                value: {description: "For `create`, `change`, `claim` and `send`: the value of the entry or message."}
              required: [room, action]
              additionalProperties: false
      responses:
        <<: *operators
        "200":
          description: The result of the test.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/PolicyTest"}}}
  /v1/policy/revoke:
    post:
      operationId: revokeTokens
      tags: [policy]
      summary: Revoke the tokens of a user or of a signing key
      description: "`user` alone means that user of every key. With `key` too, only the tokens that this key has signed for the user are revoked, which needs rules 15. Tokens with a later `iat` are accepted, except the LiveKit tokens of a revoked user. LiveKit webhooks that a revoked key has signed are refused. Connections that were made with revoked tokens are closed."
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                user: {type: string}
                key: {type: string, description: "The id of the key. If the node's keys file lacks it, the request is refused with `bad_request` and the reason `unknown_key`."}
                for_ms: {type: integer, format: int64, minimum: 1, maximum: 31536000000, description: "Default: 86400000."}
                leaked: {type: boolean, description: "With `key` alone, and in place of `for_ms`: refuse all of the key's tokens, whatever their `iat`, until `unrevoke`."}
                force: {type: boolean, description: "With `key`: revoke it although the node's keys file lacks it."}
              additionalProperties: false
      responses:
        <<: *operators
        "413": {$ref: "#/components/responses/LimitExceeded"}
        "504": {$ref: "#/components/responses/UnknownOutcome"}
        "200":
          description: The tokens are revoked. A revocation never shortens an earlier one.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content:
            application/json:
              schema:
                type: object
                properties:
                  rev: {$ref: "#/components/schemas/Rev"}
                  until: {type: string, format: date-time, description: When the revocation ends.}
                  leaked: {type: boolean, description: "The key is revoked for good, so there is no `until`."}
                required: [rev]

  /v1/policy/revocations:
    get:
      operationId: listRevocations
      tags: [policy]
      summary: List the revocations that are in force
      parameters:
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/min_rev"
      responses:
        <<: *operators
        "200":
          description: Those of keys, then those of users, each sorted by name, and then those that name both.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content:
            application/json:
              schema:
                type: object
                properties:
                  revocations:
                    type: array
                    items:
                      type: object
                      properties:
                        user: {type: string}
                        key: {type: string, description: The id of the key.}
                        at: {type: string, format: date-time, description: Tokens that were issued later are accepted.}
                        until: {type: string, format: date-time}
                        leaked: {type: boolean, description: "All tokens of the key are refused for good, so there is neither `at` nor `until`."}
                required: [revocations]

  /v1/policy/unrevoke:
    post:
      operationId: unrevokeTokens
      tags: [policy]
      summary: End the revocation of a user or a key
      description: Send the same `user` and `key` as for the revocation. All tokens that have not expired are accepted again, including those from before the revocation.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                user: {type: string}
                key: {type: string, description: The id of the key.}
              additionalProperties: false
      responses:
        <<: *operators
        "413": {$ref: "#/components/responses/LimitExceeded"}
        "504": {$ref: "#/components/responses/UnknownOutcome"}
        "200":
          description: No revocation is in force any more.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content:
            application/json:
              schema:
                type: object
                properties:
                  rev: {$ref: "#/components/schemas/Rev"}
                  lifted: {type: boolean, description: False if no revocation was in force.}
                required: [rev, lifted]

  /v1/webhooks:
    get:
      operationId: listWebhooks
      tags: [webhooks]
      summary: List all webhooks, with their pending deliveries and last responses
      parameters: &ofWebhooks
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/min_rev"
      responses:
        <<: *operators
        "200":
          description: Sorted by name.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content:
            application/json:
              schema:
                type: object
                properties: {webhooks: {type: array, items: {$ref: "#/components/schemas/Webhook"}}}
                required: [webhooks]
  /v1/webhooks/{name}:
    parameters: &webhookName
      - {name: name, in: path, required: true, schema: {type: string, pattern: "^[A-Za-z0-9_-]{1,64}$"}}
    get:
      operationId: getWebhook
      tags: [webhooks]
      summary: Get a webhook, with its hundred oldest pending deliveries
      parameters: *ofWebhooks
      responses: &webhook
        <<: *operators
        "404": {$ref: "#/components/responses/NotFound"}
        "200": {$ref: "#/components/responses/WebhookResponse"}
    put:
      operationId: putWebhook
      tags: [webhooks]
      summary: Create or update a webhook
      description: >-
        Pending deliveries are kept, and a paused webhook stays paused. The node that serves the request must have the
        signing key.
      parameters:
        - name: If-Match
          in: header
          description: The `ETag` of the current webhook, which is its `rev`.
          schema: {$ref: "#/components/schemas/Tag"}
        - name: If-None-Match
          in: header
          description: Sets the webhook only if none has this name.
          schema: {type: string, enum: ["*"]}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/WebhookSettings", unevaluatedProperties: false}
      responses: &changedWebhook
        <<: *webhook
        "412": {$ref: "#/components/responses/Failed"}
        "413": {$ref: "#/components/responses/LimitExceeded"}
        "504": {$ref: "#/components/responses/UnknownOutcome"}
    delete:
      operationId: deleteWebhook
      tags: [webhooks]
      summary: Delete a webhook and its pending deliveries
      responses:
        <<: *operators
        "404": {$ref: "#/components/responses/NotFound"}
        "504": {$ref: "#/components/responses/UnknownOutcome"}
        "200": {$ref: "#/components/responses/DoneResponse"}
  /v1/webhooks/{name}/redeliver:
    parameters: *webhookName
    post:
      operationId: redeliverWebhook
      tags: [webhooks]
      summary: Retry all pending deliveries now
      description: While the webhook is paused, this is refused with `conflict`.
      responses: *changedWebhook
  /v1/webhooks/{name}/pause:
    parameters: *webhookName
    post:
      operationId: pauseWebhook
      tags: [webhooks]
      summary: Pause deliveries
      responses: *changedWebhook
  /v1/webhooks/{name}/start:
    parameters: *webhookName
    post:
      operationId: startWebhook
      tags: [webhooks]
      summary: Resume deliveries after a pause or a restore
      responses: *changedWebhook
  /v1/webhooks/{name}/test:
    parameters: *webhookName
    post:
      operationId: testWebhook
      tags: [webhooks]
      summary: Send one test delivery
      parameters: *ofWebhooks
      responses:
        <<: *operators
        "404": {$ref: "#/components/responses/NotFound"}
        "200":
          description: The outcome of the delivery, even if it failed.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/WebhookAnswer"}}}
  /v1/rooms/{room}/results/{id}:
    parameters:
      - $ref: "#/components/parameters/roomParameter"
      - {name: id, in: path, required: true, description: The header `webhook-id`., schema: {type: string}}
      - $ref: "#/components/parameters/Conclave-Session"
      - $ref: "#/components/parameters/Conclave-Peer"
      - $ref: "#/components/parameters/Conclave-Peer-Key"
    get:
      operationId: getResult
      tags: [webhooks]
      summary: Get the full body of a delivery, for servers and operators
      description: >-
        The body is available while the delivery is pending. If the delivery was sent without its state, the body is
        kept for another hour.
      responses:
        <<: *operators
        "404": {$ref: "#/components/responses/NotFound"}
        "200":
          description: The event with users and stores.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/WebhookEvent"}}}
  /v1/livekit/webhook:
    post:
      operationId: followLiveKit
      tags: [webhooks]
      summary: Receive a webhook from LiveKit
      description: >-
        `Authorization` contains LiveKit's token without `Bearer`. An event that changes nothing also gets 200.
      requestBody:
        required: true
        content:
          application/webhook+json: {schema: {$ref: "#/components/schemas/LiveKitEvent"}}
          application/json: {schema: {$ref: "#/components/schemas/LiveKitEvent"}}
      responses:
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "413": {$ref: "#/components/responses/LimitExceeded"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "504": {$ref: "#/components/responses/UnknownOutcome"}
        "200": {$ref: "#/components/responses/DoneResponse"}

  /v1/cluster:
    get:
      operationId: getCluster
      tags: [cluster]
      summary: Get the cluster's status, as this node sees it
      description: This works even without a leader.
      parameters:
        - {name: advice, in: query, description: Adds the advice that `conclave cluster status` prints., schema: {type: boolean}}
        - name: consistency
          in: query
          description: >-
            While the cluster is healthy, accepts a status that is up to four seconds old, so that the node does not
            have to query the others.
          schema: {type: string, enum: [stale]}
      responses:
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "500": {$ref: "#/components/responses/Internal"}
        "200": {$ref: "#/components/responses/ClusterResponse"}
  /v1/cluster/charts:
    get:
      operationId: getCharts
      tags: [cluster]
      summary: Get each node's writes, latency, sockets and memory for the last hour
      description: >-
        This route needs no leader, and also accepts the monitoring secret. The figures are up to five seconds old.
      responses:
        <<: *ofThisNode
        "200":
          description: The nodes, sorted by id.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Charts"}}}
  /v1/cluster/top:
    get:
      operationId: getTop
      tags: [cluster]
      summary: List the tenants, rooms, users and addresses that cause the most load
      description: >-
        The figures are summed over all nodes, and need no leader. To stop a user, call `POST /v1/policy/revoke`.
      parameters:
        - {name: sort, in: query, schema: {type: string, enum: [writes, bytes, sockets], default: writes}}
        - {name: limit, in: query, schema: {type: integer, format: int64, minimum: 1, maximum: 100, default: 10}}
      responses:
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/RateLimited"}
        "500": {$ref: "#/components/responses/Internal"}
        "200":
          description: The lists, with the highest load first.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Top"}}}
  /v1/cluster/limits:
    get:
      operationId: getClusterLimits
      tags: [cluster]
      summary: Get the cluster-wide limits and their usage
      parameters:
        - {$ref: "#/components/parameters/consistency"}
        - {$ref: "#/components/parameters/min_rev"}
      responses: &clusterLimits
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "200":
          description: The current limits.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/ClusterLimits"}}}
    put:
      operationId: putClusterLimits
      tags: [cluster]
      summary: Set the cluster-wide limits
      description: >-
        Limits that the body omits are unchanged. 0 restores a limit's default, which depends on the memory of the
        smallest node. Data that exceeds a new limit is kept, but cannot grow.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                rooms: {type: integer, format: int64, minimum: 0}
                bytes: {type: integer, format: int64, minimum: 0}
                peers: {type: integer, format: int64, minimum: 0}
              additionalProperties: false
      responses: {<<: *clusterLimits}
  /v1/cluster/snapshot:
    get:
      operationId: getSnapshot
      tags: [cluster]
      summary: Download a backup of all rooms
      description: >-
        The backup is a point-in-time snapshot in Conclave's own format, and ends with a checksum. The cluster keeps
        serving in the meantime. If the connection closes before the end of the response, the backup is incomplete.
      parameters:
        - {$ref: "#/components/parameters/consistency"}
        - {$ref: "#/components/parameters/min_rev"}
      responses:
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "200":
          description: The backup.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/octet-stream: {schema: {type: string, format: binary}}}
  /v1/cluster/members:
    post:
      operationId: addMember
      tags: [cluster]
      summary: Add a node
      description: >-
        The node joins as a non-voter, and is promoted when it has caught up, unless it is a replica. If it has the id
        of a member but a different data directory, the request is refused with `conflict` while that member still
        responds (reason `taken`) or may come back (`silent`). The request is safe to retry, and fails with
        `unavailable` until the new node responds.
      parameters:
        - {$ref: "#/components/parameters/If-Config"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                id: {$ref: "#/components/schemas/Store"}
                peer_addr: {type: string, minLength: 1, maxLength: 256, description: "`HOST:PORT` of its peer port. Optional with `replace`, if exactly one node with that id has asked to join."}
                replica: {type: boolean, description: "The node never votes. For a new id, its own `--replica` has the same effect."}
                replace: {type: boolean, description: "Immediately replaces an unreachable member, and keeps its role unless `replica` is set. A member that still responds is not replaced."}
              required: [id]
              if: {required: [replace], properties: {replace: {const: true}}}
              else: {required: [peer_addr]}
              additionalProperties: false
      responses: {<<: *member}
  /v1/cluster/members/{id}:
    parameters: &ofMember
      - {$ref: "#/components/parameters/idParameter"}
      - {$ref: "#/components/parameters/If-Config"}
    delete:
      operationId: removeMember
      tags: [cluster]
      summary: Remove a node
      description: Without `force`, the removal is refused if the remaining healthy voters could not form a majority.
      parameters:
        - name: force
          in: query
          allowEmptyValue: true
          schema: {$ref: "#/components/schemas/Flag"}
      responses: {<<: *member}
  /v1/cluster/members/{id}/debug:
    get:
      operationId: getDebugReport
      tags: [cluster]
      summary: Download a node's diagnostics for a bug report
      description: >-
        The archive (`.tar.gz`) contains the node's status, its settings without secrets, metrics, profiles and recent
        log lines. Any node can serve this for any member, even without a leader.
      parameters:
        - {$ref: "#/components/parameters/idParameter"}
        - name: seconds
          in: query
          description: How long to record the CPU profile.
          schema: {type: integer, format: int64, minimum: 1, maximum: 60, default: 5}
      responses:
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "200":
          description: The archive.
          content: {application/gzip: {schema: {type: string, format: binary}}, application/octet-stream: {schema: {type: string, format: binary}}}
  /v1/cluster/members/{id}/promote:
    parameters: *ofMember
    post:
      operationId: promoteMember
      tags: [cluster]
      summary: Promote a node to a voter
      responses: {<<: *member}
  /v1/cluster/members/{id}/demote:
    parameters: *ofMember
    post:
      operationId: demoteMember
      tags: [cluster]
      summary: Demote a node to a non-voter
      responses: {<<: *member}
  /v1/cluster/finish-upgrade:
    post:
      operationId: finishUpgrade
      tags: [cluster]
      summary: Activate the new version's rules now, after which rollback is impossible
      responses: {<<: *member}

  /v1/cluster/transfer:
    post:
      operationId: transferLeadership
      tags: [cluster]
      summary: Transfer leadership to another node
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                to: {$ref: "#/components/schemas/Store"}
              additionalProperties: false
      responses: {<<: *member}

components:
  securitySchemes:
    token:
      type: http
      scheme: bearer
      bearerFormat: JWT
      description: No token is required with `--auth none`.

  parameters:
    roomParameter: {name: room, in: path, required: true, schema: {$ref: "#/components/schemas/Key"}}
    storeParameter: {name: store, in: path, required: true, schema: {$ref: "#/components/schemas/Store"}}
    keyParameter: {name: key, in: path, required: true, schema: {$ref: "#/components/schemas/Key"}}
    peerParameter: {name: peer, in: path, required: true, schema: {$ref: "#/components/schemas/ID"}}
    idParameter: {name: id, in: path, required: true, description: The id of a node., schema: {$ref: "#/components/schemas/Store"}}

    roomsParameter: {name: rooms, in: query, description: "A room name, or a prefix followed by `*`.", schema: {$ref: "#/components/schemas/Pattern"}}

    prefix: {name: prefix, in: query, description: Lists only names that begin with this prefix., schema: {type: string}}
    limit: {name: limit, in: query, description: The maximum number of items., schema: {type: integer, format: int64, minimum: 1, maximum: 1000, default: 1000}}
    after:
      name: after
      in: query
      description: Lists only names after this one. Pass the `next` of the previous page.
      schema: {type: string}
    consistency:
      name: consistency
      in: query
      description: "`stale` reads this node's local state, even without a leader."
      schema: {type: string, enum: [linearizable, stale], default: linearizable}
    min_rev:
      name: min_rev
      in: query
      description: Waits until this node has applied that revision, and fails with `unavailable` if that takes too long.
      schema: {$ref: "#/components/schemas/Rev"}
    raw:
      name: raw
      in: query
      description: Returns only the value.
      allowEmptyValue: true
      schema: {$ref: "#/components/schemas/Flag"}
    ttl_ms:
      name: ttl_ms
      in: query
      description: The entry expires after this time, at most a year.
      schema: {type: integer, format: int64, minimum: 1, maximum: 31536000000}
    bind: {name: bind, in: query, description: The entry is deleted when this peer leaves., schema: {$ref: "#/components/schemas/ID"}}
    if_version: {name: if_version, in: query, description: The entry must have this version. 0 means that it must not exist., schema: {$ref: "#/components/schemas/Rev"}}
    fenceParameter: {name: fence, in: query, description: The fencing token of the caller's grant., schema: {$ref: "#/components/schemas/Fence"}}
    ownerParameter: {name: owner, in: query, description: The name under which a caller that is not a peer owns locks., schema: {$ref: "#/components/schemas/Owner"}}
    open_ms:
      name: open_ms
      in: query
      description: Opens a session with that idle timeout if the room has none.
      schema: {type: integer, format: int64, minimum: 1, maximum: 86400000}
    lasting:
      name: lasting
      in: query
      description: >-
        Opens a persistent session if the room has none, and makes a live one persistent. Either step needs the `open`
        permission. It excludes `open_ms`. A session that a server makes persistent before any peer has joined has no
        inactivity timeout, unless its profile names one. A transaction does either only if its chosen branch writes the
        room.
      allowEmptyValue: true
      schema: {$ref: "#/components/schemas/Flag"}

    Conclave-Session:
      name: Conclave-Session
      in: header
      description: >-
        Restricts the request to this session. It fails with `session_ended` if the session has ended. The response to a
        read names its session in a header of the same name.
      schema: {$ref: "#/components/schemas/ID"}
    Conclave-Peer:
      name: Conclave-Peer
      in: header
      description: Acts as this peer, with its Conclave-Peer-Key.
      schema: {$ref: "#/components/schemas/ID"}
    Conclave-Peer-Key: {name: Conclave-Peer-Key, in: header, description: The peer's `resume_key`., schema: {type: string}}
    Conclave-Fences:
      name: Conclave-Fences
      in: header
      description: >-
        Applies the request only while all of these locks are held, and otherwise fails with `stale_fence`, which names
        the lock. It lists up to 16 grants, as in `cron/default/report=12, a%2Fb/default/owner=40`: the room, store and
        key, each percent-encoded, and the fence. It needs rules 14. A user may name their own grants, and those that they
        may read. Other rooms are for `server` and `operator` tokens that cover them. A waiting acquire is checked when it is queued. A
        release takes this header only with `break`.
      schema: {type: string}
    Idempotency-Key:
      name: Idempotency-Key
      in: header
      description: >-
        If the same subject retries the request within ten minutes, it gets the original response, and the request is not
        applied again. A different request with the same key fails with `bad_request`.


        A key of the form `~NAME~NUMBER` belongs to a sequence. NAME has 16 to 64 random characters of `A-Za-z0-9_-`, and
        NUMBER is decimal, from 1, without leading zeros. The cluster remembers only the response to the highest number
        of each name, in whichever room, and refuses lower ones with `unknown_outcome` and the reason `forgotten`.


        Any other key should be random, and applies to one room. Once the request's session has ended, a key that is not
        numbered (see Idempotency-Floor) fails with `unknown_outcome` and the reason `forgotten`, unless the request
        names that session, comes from a peer, ends the room or writes several rooms.
      schema: {type: string, minLength: 1, maxLength: 128}
    Idempotency-Floor:
      name: Idempotency-Floor
      in: header
      description: >-
        With an Idempotency-Key that is a random name of at least 16 characters, a dot, and a number of 16 digits: the
        lowest number that the client may still retry. The room forgets the responses below it, and refuses late copies
        of those requests with `unknown_outcome`. This takes memory in each room, so prefer `~NAME~NUMBER`.
      schema: {type: string, pattern: "^[0-9]+$"}
    If-Match:
      name: If-Match
      in: header
      description: >-
        The entry must have this revision, or with `*` must exist. Send one tag. `W/"12"` and `"12-gzip"` are treated as
        `"12"`, because proxies that compress responses change their tags.
      schema: {type: string, pattern: '^(\*|(W/)?"[0-9]+(-gzip|-br|-zstd)?")$'}
    If-None-Match: {name: If-None-Match, in: header, description: The entry must not exist., schema: {type: string, enum: ["*"]}}
    Conclave-Audit:
      name: Conclave-Audit
      in: header
      description: Records the change in the audit log, with this note. For servers and operators.
      schema: {$ref: "#/components/schemas/Key"}
    If-Config:
      name: If-Match
      in: header
      description: The expected `config_index`, or `*` for any. The change is refused if another change came first.
      schema: {type: string, pattern: '^(\*|(W/)?"[0-9]+")$'}

  headers:
    Rev:
      description: For a write, the revision of its change. For a read, the revision that it reflects.
      required: true
      schema: {type: string, pattern: "^[0-9]+$"}
    EntryTag:
      description: The entry's revision in quotation marks.
      required: true
      schema: {$ref: "#/components/schemas/Tag"}
    ConfigTag:
      description: The configuration index in quotation marks, for If-Match.
      required: true
      schema: {$ref: "#/components/schemas/Tag"}
    RetryAfter:
      description: The number of seconds to wait before a retry.
      required: true
      schema: {type: string, pattern: "^[0-9]+$"}

  responses:
    DoneResponse:
      description: The request was applied at this revision.
      headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
      content: {application/json: {schema: {$ref: "#/components/schemas/Done"}}}
    LeftResponse:
      description: The time left.
      headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
      content: {application/json: {schema: {$ref: "#/components/schemas/Left"}}}
    ClusterResponse:
      description: The cluster's current status.
      headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}, ETag: {$ref: "#/components/headers/ConfigTag"}}
      content: {application/json: {schema: {$ref: "#/components/schemas/Cluster"}}}
    WebhookResponse:
      description: The webhook's current settings and status.
      headers:
        Conclave-Rev: {$ref: "#/components/headers/Rev"}
        ETag:
          description: The `rev` of the webhook's settings, for `If-Match`.
          required: true
          schema: {$ref: "#/components/schemas/Tag"}
      content: {application/json: {schema: {$ref: "#/components/schemas/Webhook"}}}
    BadRequest:
      description: >-
        `bad_request`: the request is malformed, or this server does not support it. The details name the `field`.
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem", properties: {code: {const: bad_request}}}}}
    Unauthenticated:
      description: "`unauthenticated`: the token is missing or invalid."
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem", properties: {code: {const: unauthenticated}}}}}
    Forbidden:
      description: >-
        `forbidden`: the token or the policy does not allow the request, the origin or host is not allowed, the peer key
        is wrong, or the request acts for another peer.
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem", properties: {code: {const: forbidden}}}}}
    NotFound:
      description: >-
        `no_session`: the room has no live session. `not_found`: there is no such key, store, lock, peer or member.
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem", properties: {code: {enum: [not_found, no_session]}}}}}
    Refused:
      description: >-
        `not_holder`: the caller does not hold the lock with this fencing token. `lock_timeout`: the wait has ended, and
        the lock will not be granted. `wrong_type`: the operation does not apply to the value's type.
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem", properties: {code: {enum: [not_holder, lock_timeout, wrong_type]}}}}}
    SessionEnded:
      description: "`session_ended`: the session that the request refers to has ended."
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem", properties: {code: {const: session_ended}}}}}
    Failed:
      description: >-
        `conflict`: a condition failed, and the details give the entry's current state or the cluster's configuration
        index. `stale_fence`: the fencing token does not belong to a current grant of the caller, or a lock of
        Conclave-Fences is no longer held.
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem", properties: {code: {enum: [conflict, stale_fence]}}}}}
    LimitExceeded:
      description: "`limit_exceeded`: nothing was changed. The details have the `limit`, its `max`, and the `actual` figure."
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem", properties: {code: {const: limit_exceeded}}}}}
    Locked:
      description: >-
        `locked`: a write to a locked key has no fencing token, or a non-blocking acquire found the lock held.
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem", properties: {code: {const: locked}}}}}
    RateLimited:
      description: >-
        `rate_limited`: the request exceeds a rate limit on the writes of a peer, token or tenant, on the work of a peer,
        token or room, or on the response bytes of one address. The details name the `limit`.
      headers: {Retry-After: {$ref: "#/components/headers/RetryAfter"}}
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem", properties: {code: {const: rate_limited}}}}}
    Internal:
      description: "`internal`: a bug in the server. Search its log for the `request_id` in the details."
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem", properties: {code: {const: internal}}}}}
    Unavailable:
      description: >-
        `unavailable`: there is no leader or no quorum, or the node is draining. The request was not applied.
      headers: {Retry-After: {$ref: "#/components/headers/RetryAfter"}}
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem", properties: {code: {const: unavailable}}}}}
    UnknownOutcome:
      description: "`unknown_outcome`: the request may have been applied. Retry it with the same Idempotency-Key."
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem", properties: {code: {const: unknown_outcome}}}}}

  schemas:
    Policy:
      type: object
      properties:
        rooms: {$ref: "#/components/schemas/Pattern"}
        rev: {$ref: "#/components/schemas/Rev"}
        policy: {type: object, description: "The roles and limits, as described in the guide to access control."}
        used:
          description: >-
            The current usage of the policy's rooms. Only `GET` returns it, and only for a policy with limits.
          type: object
          properties: {rooms: {type: integer, format: int64}, bytes: {type: integer, format: int64}, peers: {type: integer, format: int64}}
      required: [rooms, rev, policy]
      additionalProperties: false
    Policies:
      type: object
      properties:
        policies: {type: array, items: {$ref: "#/components/schemas/Policy"}}
      required: [policies]
      additionalProperties: false
    PolicyCheck:
      type: object
      properties:
        problem: {$ref: "#/components/schemas/PolicyRemark"}
        warnings: {type: array, items: {$ref: "#/components/schemas/PolicyRemark"}}
        policy: {type: object, description: The policy as it would be stored. This field and the next two are absent if there is a `problem`.}
        yaml: {type: string, description: The same policy as YAML.}
        rules:
          type: array
          items:
            type: object
            properties:
              role: {type: string}
              actions: {type: array, items: {type: string}, description: "`write` and `all` expand to several actions. A role's member key is listed as the action `member`, which allows nothing."}
              allows: {description: "`true`, a pattern or an object; for `join`, also `existing`."}
              path: {type: string, description: "The path that a policy test reports, such as `roles.guest.write[1]`."}
              line: {type: integer, format: int64, description: The line number in the text.}
            required: [role, actions, allows, path, line]
        reached:
          description: The policy's `limits` that its rooms have reached already, so that users could add nothing.
          type: array
          items:
            type: object
            properties:
              limit: {type: string, enum: [rooms, bytes, peers]}
              max: {type: integer, format: int64, description: The limit without the policy's reserve.}
              actual: {type: integer, format: int64}
            required: [limit, max, actual]
    PolicyRemark:
      type: object
      properties:
        line: {type: integer, format: int64, description: "The line number in the text, starting at 1. 0 refers to the whole text."}
        text: {type: string}
      required: [line, text]
    PolicyTest:
      type: object
      properties:
        allowed: {type: boolean}
        line: {type: string, description: "The line of the policy that allows it, such as `roles.guest.write[1]`."}
        reason: {type: string, description: "Why the action is refused, or a note that only some values are allowed."}
      required: [allowed]
      additionalProperties: false

    Store: {type: string, pattern: '^[A-Za-z0-9._~-]{1,64}$', not: {enum: [".", ".."]}}
    ID: {type: string, description: The id of a peer or a session., pattern: '^[A-Za-z0-9._~-]{1,64}$', not: {enum: [".", ".."]}}
    Key:
      type: string
      description: 1–256 bytes of UTF-8 without control characters and without `*`.
      minLength: 1
      maxLength: 256
      pattern: '^[^*\x00-\x1f\x7f]+$'
      not: {enum: [".", ".."]}
    Pattern: {type: string, description: "A name, or a prefix followed by `*`.", minLength: 1, maxLength: 257, pattern: '^[^*\x00-\x1f\x7f]*\*?$'}
    Owner: {$ref: "#/components/schemas/Key"}
    Label: {type: string, description: At most 256 bytes., maxLength: 256}
    Value: {description: "Any JSON value, nested at most 128 levels deep, without duplicate field names or invalid UTF-8. Unpaired surrogates are preserved."}
    Values: {type: object, description: Values by key., maxProperties: 20000, additionalProperties: {$ref: "#/components/schemas/Value"}}
    Rev: {type: integer, format: int64, minimum: 0, maximum: 9007199254740991}
    Fence: {type: integer, format: int64, minimum: 1, maximum: 9007199254740991, description: "A fencing token. It is the revision at which the lock was granted, or one of the following numbers if several locks are granted together."}
    Fences: {type: object, description: "The fencing tokens of locked keys, by key.", additionalProperties: {$ref: "#/components/schemas/Fence"}}
    Millis: {type: integer, format: int64, minimum: 0}
    Time: {type: string, pattern: '^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$'}
    Tag: {type: string, pattern: '^"[0-9]+"$'}
    Flag: {type: boolean, description: "A parameter without a value means true. 1 and 0 are accepted too."}
    LockTTL: {type: integer, format: int64, minimum: 1000, maximum: 86400000, description: Only peers may omit the TTL. The lock then lasts as long as the peer.}
    Code:
      description: An error code from a fixed list.
      type: string
      enum:
        - bad_request
        - unauthenticated
        - forbidden
        - not_found
        - no_session
        - conflict
        - locked
        - stale_fence
        - not_holder
        - lock_timeout
        - wrong_type
        - limit_exceeded
        - rate_limited
        - session_ended
        - unavailable
        - unknown_outcome
        - internal

    Problem:
      description: Problem details (RFC 9457). Programs should use `code` and `retry`; `detail` is for people.
      type: object
      properties:
        type: {const: "about:blank"}
        title: {type: string}
        status: {type: integer, format: int64}
        detail: {type: string}
        code: {$ref: "#/components/schemas/Code"}
        retry: {$ref: "#/components/schemas/Retry"}
        details: {$ref: "#/components/schemas/Details"}
      required: [type, title, status, detail, code, retry]
    Retry:
      description: >-
        `never`: a retry gets the same error. `safe`: the request was not applied. `unknown`: it may have been applied.
      enum: [never, safe, unknown]
    Details:
      type: object
      properties:
        field: {type: string, description: "The invalid part of the request: a field such as `then[2].if.rev`, a parameter or a header. With `constraint`, the refused part of the value, such as `tags[2]`."}
        constraint:
          type: string
          description: >-
            With the reason `value`, the kind of constraint that the value breaks: `type`, `one_of`, `max_length`, `min`,
            `max`, `max_bytes` or `max_items`; or that a field is `missing`, `unknown` or a `duplicate`.
        reason: {type: string}
        action: {type: string}
        room: {type: string, description: "The room that has refused a transaction which names several."}
        store: {$ref: "#/components/schemas/Store"}
        key: {type: string}
        topic: {type: string}
        condition_store: {$ref: "#/components/schemas/Store"}
        condition_key:
          type: string
          description: With the reason `condition`, the key that the policy's `while` is about, if the caller may read it.
        peer: {type: string}
        watch: {$ref: "#/components/schemas/Rev"}
        exists: {type: boolean}
        version: {$ref: "#/components/schemas/Rev"}
        rev: {$ref: "#/components/schemas/Rev"}
        value: {$ref: "#/components/schemas/Value"}
        owner: {type: string}
        fence: {$ref: "#/components/schemas/Fence"}
        expires_in_ms: {$ref: "#/components/schemas/Millis"}
        type: {type: string}
        limit: {type: string}
        max: {type: integer, format: int64}
        actual: {type: integer, format: int64, description: The size that the request would have led to.}
        retry_after_ms: {$ref: "#/components/schemas/Millis"}
        index: {type: integer, format: int64, minimum: 0, description: The index of the operation in the transaction.}
        request_id: {type: string}
        node: {type: string}

    Server:
      type: object
      properties:
        v: {const: 1, description: The version of the protocol.}
        version: {type: string, description: The version of the binary.}
        node: {type: string}
        features:
          type: array
          items: {type: string}
          description: >-
            The features that the cluster supports beyond version 1. Policies: `claims_and_values`, `tally`, `app_rules`,
            `quota_rules`, `policy_grace`, `nested_values`.
            Revoking tokens: `unrevoke`, `leaked_keys`. Rooms: `lasting` (also `grace_ms` and `linger_ms` in `hello`),
            `conflict_skips` (`stop_on_conflict` costs no extra log entry), `stop_unless_bound`, `sums_only`,
            `bounds` (also `path` and `initial`), `absent_fields` (in a JSON patch; also `tests` in a condition),
            `prefix_conditions`, `large_stores` (more than 10,000 keys in one write), `merge_as_put`, `socket_floors`.
            Messages: `kept_messages`,
            `message_pages`, `presence`. Webhooks: `webhooks`, `max_body`, `session_changed`, `key_ended`, `call_endings`
            (LiveKit's `DeleteRoom` and shutdown), `webhook_conditions`. Backends: `raise`, `lock_instances`, `request_floors`,
            `other_rooms` (in transactions).
        cluster: {type: string, description: "The id of the node's cluster, once it is in one."}
        former: {type: array, items: {type: string}, description: The ids of the clusters from which it was restored or recovered.}
      required: [v, version, node, features]
    Ready:
      type: object
      properties:
        ready: {type: boolean}
        reasons: {type: array, items: {type: string}}
      required: [ready, reasons]

    Rooms:
      type: object
      properties:
        rooms:
          type: array
          items:
            type: object
            properties:
              room: {$ref: "#/components/schemas/Key"}
              session: {$ref: "#/components/schemas/ID"}
              started_at: {$ref: "#/components/schemas/Time"}
              peers: {type: integer, format: int64}
              bytes: {type: integer, format: int64, description: The size of the room's keys and values.}
              writes: {type: integer, format: int64, description: The number of the room's revisions in the last minute.}
              lasting: {type: boolean}
              silence_ms: {type: integer, format: int64, description: The inactivity timeout of a persistent room. It is absent if the session never expires.}
              silent_since: {$ref: "#/components/schemas/Time"}
              entries: {type: array, items: {$ref: "#/components/schemas/Entry"}, description: "With `key` or `store`, sorted by key."}
            required: [room, session, started_at, peers]
        next: {type: string}
        total: {type: integer, format: int64, description: "With `offset` or `contains`, the number of rooms on all pages."}
      required: [rooms]
    RefusedWrites:
      type: object
      properties:
        refusals:
          type: array
          items:
            description: A refused request, with all its repetitions at one node.
            type: object
            properties:
              at: {$ref: "#/components/schemas/Time", description: The time of the last repetition.}
              count: {type: integer, format: int64}
              node: {type: string}
              session: {type: string}
              user: {type: string}
              peer: {type: string}
              name: {type: string}
              role: {type: string}
              do: {type: string}
              store: {type: string}
              key: {type: string}
              topic: {type: string}
              code: {$ref: "#/components/schemas/Code"}
              message: {type: string}
              why: {type: string, description: "For `forbidden`: the line of the policy that decided, or that none allows it."}
            required: [at, count, node, do, code, message]
        missing: {type: array, items: {type: string}, description: The members that did not respond.}
      required: [refusals, missing]
    Sessions:
      type: object
      properties:
        sessions:
          type: array
          items:
            description: A live session has no `ended_at`, and none of the fields after it.
            type: object
            properties:
              room: {$ref: "#/components/schemas/Key"}
              session: {$ref: "#/components/schemas/ID"}
              started_at: {$ref: "#/components/schemas/Time"}
              present: {type: boolean, description: The `user` of the search is in the session now.}
              ended_at: {$ref: "#/components/schemas/Time"}
              reason: {type: string, enum: [ended, empty, idle]}
              ended_by: {type: string, description: The user or peer whose request ended the session.}
              user_count: {type: integer, format: int64}
              users:
                type: array
                items:
                  type: object
                  properties:
                    user: {type: string, description: "The token's user, or else the peer's `ref`, `name` or id."}
                    name: {type: string}
                    first_at: {$ref: "#/components/schemas/Time"}
                    last_at: {$ref: "#/components/schemas/Time"}
                  required: [user, first_at, last_at]
              more_users: {type: boolean, description: "There were more than 1,000."}
              webhooks:
                type: array
                items:
                  description: The outcome of the session's `session.ended` delivery for one webhook.
                  type: object
                  properties:
                    webhook: {type: string}
                    state: {type: string, enum: [waiting, delivered, gone, expired, dropped]}
                    last: {$ref: "#/components/schemas/WebhookAnswer"}
                  required: [webhook, state]
            required: [room, session, started_at]
        more: {type: boolean, description: The list was truncated by the limit.}
      required: [sessions]
    History:
      type: object
      properties:
        events: {type: array, items: {$ref: "#/components/schemas/Event"}}
        whole: {type: boolean, description: The node still has every event of this session.}
        next: {type: integer, format: int64, description: There are more events. Send this as `before`.}
        forgotten: {type: integer, format: int64, description: "With `all`: the newest revision whose events the node has forgotten."}
      required: [events, whole]
    Caller:
      type: object
      properties:
        tokens: {type: boolean, description: Whether the node requires tokens.}
        user: {type: string}
        role: {type: string}
        expires_at: {$ref: "#/components/schemas/Time", description: "When the token expires, if the caller needs one."}
        may:
          description: |
            `monitor`: read the status, the charts and the metrics. `inspect`: see and do everything in the rooms of the token.
            `operate`: manage members and policies.
          type: array
          items: {type: string, enum: [monitor, inspect, operate]}
        rooms: {type: array, items: {type: string}, description: "With `inspect`: the rooms that the token covers, as names and as prefixes followed by `*`."}
        needs_policy: {type: boolean, description: "With `inspect`: users are refused in rooms that no policy covers."}
        profiles:
          description: "With `inspect`: the limits of each profile that the node knows, by its name."
          type: object
          additionalProperties: {$ref: "#/components/schemas/Limits"}
      required: [tokens, may]
    Charts:
      type: object
      properties:
        nodes:
          type: array
          items:
            type: object
            properties:
              node: {type: string}
              console: {type: string, description: The URL of the node's console.}
              max_sockets: {type: integer, format: int64}
              max_memory_bytes: {type: integer, format: int64, description: Absent if it is not known.}
              points:
                description: >-
                  One point for each minute since the node started, for at most an hour, oldest first. The last point is
                  the current minute.
                type: array
                items:
                  type: object
                  properties:
                    at: {$ref: "#/components/schemas/Time"}
                    writes_per_s: {type: number, description: "Commands that the node has applied, from the clients of all nodes."}
                    write_p50_ms: {type: number, description: The median write latency for this node's own clients. It is absent if there were no writes.}
                    write_p99_ms: {type: number}
                    sockets: {type: integer, format: int64, description: Sockets and event streams.}
                    memory_bytes: {type: integer, format: int64, description: Resident memory. It is absent if the operating system does not report it.}
                  required: [at, writes_per_s, sockets]
            required: [node, max_sockets, points]
        missing: {type: array, items: {type: string}, description: Members that sent no figures.}
        limits: {$ref: "#/components/schemas/ClusterLimits"}
      required: [nodes, missing, limits]
    Top:
      type: object
      properties:
        tenants:
          type: array
          items: {$ref: "#/components/schemas/Load"}
          description: A tenant is the rooms under one policy, and has the policy's pattern as its name. The rooms without a policy have the empty name.
        rooms: {type: array, items: {$ref: "#/components/schemas/Load"}}
        users: {type: array, items: {$ref: "#/components/schemas/Load"}}
        addresses: {type: array, items: {$ref: "#/components/schemas/Load"}}
        missing: {type: array, items: {type: string}, description: Members that sent no figures.}
      required: [tenants, rooms, users, addresses, missing]
    Load:
      type: object
      properties:
        name: {type: string}
        key: {type: string, description: "Of a user: the id of the key that has signed its token."}
        writes: {type: integer, format: int64, description: "Writes and messages in the last minute, including those that a limit has refused."}
        bytes: {type: integer, format: int64, description: Their approximate size.}
        sockets: {type: integer, format: int64, description: Sockets and event streams that are open now.}
      required: [name, writes, bytes, sockets]
    Open:
      type: object
      properties:
        profile: {type: string, description: "`standard`, `100ms`, `realtimekit`, `daily`, `large`, or a custom profile."}
        raise:
          type: boolean
          description: >-
            Gives a live session the limits of `profile`, too. It is refused if a limit would shrink (`conflict`), or if
            the policy names another profile or the caller is no server (`forbidden`).
        linger_ms: {type: integer, format: int64, minimum: 0, maximum: 86400000}
        grace_ms: {type: integer, format: int64, minimum: 0, maximum: 600000}
        idle_timeout_ms: {type: integer, format: int64, minimum: 1, maximum: 86400000, description: "Default: 300000."}
        lasting:
          type: boolean
          description: >-
            Makes the room persistent, even if its session is already live. It cannot be combined with `linger_ms` or
            `idle_timeout_ms`.
        silence_ms:
          type: integer
          format: int64
          minimum: 0
          maximum: 315360000000
          description: >-
            The inactivity timeout of a persistent room (`lasting`), which only servers may set. It is at least 1000, or
            0 for no timeout. The default is the profile's, and otherwise none.
        stores: {type: object, propertyNames: {$ref: "#/components/schemas/Store"}, additionalProperties: {$ref: "#/components/schemas/Values"}}
        keep: {$ref: "#/components/schemas/Keep"}
      additionalProperties: false
    Keep:
      description: |
        How many messages each topic keeps for late joiners. A name may end in `*`. It needs the `open` permission, also
        applies to a live session, and is ignored for topics that the policy names.

        A topic keeps up to `messages` and up to `bytes`, where a message counts as its data plus about 450 bytes. All
        topics together keep up to a quarter of `session_bytes`, in addition to the entries. Beyond that, the largest rule
        loses its oldest message, or that of a topic with over half of its bytes. Kept messages count towards the limits
        of the policy and the cluster.
      type: object
      minProperties: 1
      maxProperties: 64
      additionalProperties:
        oneOf:
          - {type: integer, format: int64, minimum: 1, maximum: 10000}
          - type: object
            properties:
              messages: {type: integer, format: int64, minimum: 1, maximum: 10000}
              bytes: {type: integer, format: int64, minimum: 1024, maximum: 1073741824}
            required: [messages]
            additionalProperties: false
    MessageID: {type: string, pattern: "^m[0-9a-z]+$", description: Identifies a kept message in its session.}
    KeptMessages:
      type: object
      properties:
        messages: {type: array, items: {$ref: "#/components/schemas/MessageEvent"}}
        next: {type: string}
        rev: {$ref: "#/components/schemas/Rev"}
      required: [messages, rev]
    MessageEvent:
      type: object
      properties:
        type: {const: message}
        topic: {$ref: "#/components/schemas/Key"}
        data: {$ref: "#/components/schemas/Value"}
        from: {$ref: "#/components/schemas/By"}
        at: {$ref: "#/components/schemas/Time"}
        id: {$ref: "#/components/schemas/MessageID", description: Only a kept message has one.}
        name: {type: string, description: "The name of the peer that sent a kept message, if it had one."}
        echo: {type: boolean, description: The sender of a kept message has asked for an echo.}
        rev: {$ref: "#/components/schemas/Rev"}
      required: [type, topic, data, from, at, rev]
    Room:
      type: object
      properties:
        room: {$ref: "#/components/schemas/Key"}
        session: {$ref: "#/components/schemas/ID"}
        started_at: {$ref: "#/components/schemas/Time"}
        rev: {$ref: "#/components/schemas/Rev"}
        profile: {type: string}
        limits: {$ref: "#/components/schemas/Limits"}
        grace_ms: {$ref: "#/components/schemas/Millis"}
        linger_ms: {$ref: "#/components/schemas/Millis"}
        idle_timeout_ms: {$ref: "#/components/schemas/Millis"}
        lasting: {type: boolean}
        silence_ms: {type: integer, format: int64, description: The inactivity timeout of a persistent room. It is absent if the session never expires.}
        silent_since: {$ref: "#/components/schemas/Time"}
        ends_at: {type: string, format: date-time, description: "In a `GET` of a room without peers and locks: when its session ends, unless somebody uses it."}
        counts:
          type: object
          properties:
            peers: {type: integer, format: int64}
            stores: {type: integer, format: int64}
            keys: {type: integer, format: int64}
            bytes: {type: integer, format: int64}
            locks: {type: integer, format: int64}
          required: [peers, stores, keys, bytes, locks]
      required: [room, session, started_at, rev, profile, limits, grace_ms, linger_ms, counts]
    RoomOver:
      description: A session that has already ended again.
      type: object
      properties:
        room: {$ref: "#/components/schemas/Key"}
        session: {$ref: "#/components/schemas/ID"}
        rev: {$ref: "#/components/schemas/Rev"}
      required: [room, session, rev]
    Limits:
      description: >-
        The limits of the session's profile. In the description of a room, a backend gets its own; a `keys_per_store`
        of 150,000 is then for all stores together.
      type: object
      properties:
        value_bytes: {type: integer, format: int64}
        keys_per_store: {type: integer, format: int64}
        stores: {type: integer, format: int64}
        session_bytes: {type: integer, format: int64}
        peers: {type: integer, format: int64}
        peer_data_bytes: {type: integer, format: int64}
        message_bytes: {type: integer, format: int64}
        locks: {type: integer, format: int64}
        lock_waiters: {type: integer, format: int64}
        writes_per_s: {type: integer, format: int64}
        writes_burst: {type: integer, format: int64}
      required: [value_bytes, keys_per_store, stores, session_bytes, peers, peer_data_bytes, message_bytes, locks, lock_waiters, writes_per_s, writes_burst]

    Stores:
      type: object
      properties:
        stores:
          type: array
          items:
            type: object
            properties:
              store: {$ref: "#/components/schemas/Store"}
              keys: {type: integer, format: int64}
              bytes: {type: integer, format: int64}
            required: [store, keys, bytes]
      required: [stores]
    By:
      description: The author of a change.
      type: object
      properties:
        kind:
          enum: [peer, server, system]
          description: >-
            `server` is any caller that is not a peer, including a guest over HTTP. Trust `role`, not `kind`.
        peer: {$ref: "#/components/schemas/ID"}
        ref: {type: string}
        user: {type: string}
        role: {type: string, description: The role that the author had in the room at the time. Absent without tokens.}
      required: [kind]
    Entry:
      type: object
      properties:
        key: {$ref: "#/components/schemas/Key"}
        value: {$ref: "#/components/schemas/Value"}
        version: {$ref: "#/components/schemas/Rev", description: "The number of changes since the key was created, starting at 1."}
        rev: {$ref: "#/components/schemas/Rev", description: The revision of the entry's last change.}
        created_rev: {$ref: "#/components/schemas/Rev"}
        by: {$ref: "#/components/schemas/By"}
        at: {$ref: "#/components/schemas/Time"}
        expires_at: {$ref: "#/components/schemas/Time"}
        bound_to: {$ref: "#/components/schemas/ID"}
      required: [key, value, version, rev, created_rev, by, at]
    Entries:
      type: object
      properties:
        store: {$ref: "#/components/schemas/Store"}
        rev: {$ref: "#/components/schemas/Rev"}
        entries: {type: array, items: {$ref: "#/components/schemas/Entry"}}
        next: {type: string}
      required: [store, rev, entries]
    Written:
      type: object
      properties:
        version: {$ref: "#/components/schemas/Rev"}
        rev: {$ref: "#/components/schemas/Rev"}
      required: [version, rev]
    Computed:
      type: object
      description: >-
        The response to a retry has no `value` if the entry has changed since the first response, except for an `add`.
      properties:
        value: {$ref: "#/components/schemas/Value"}
        version: {$ref: "#/components/schemas/Rev"}
        rev: {$ref: "#/components/schemas/Rev"}
      required: [version, rev]
    Deleted:
      type: object
      properties:
        existed: {type: boolean}
        rev: {$ref: "#/components/schemas/Rev"}
      required: [existed, rev]
    Done:
      type: object
      properties:
        rev: {$ref: "#/components/schemas/Rev"}
      required: [rev]
    Left:
      type: object
      properties:
        expires_in_ms: {$ref: "#/components/schemas/Millis"}
      required: [expires_in_ms]
    JSONPatch:
      description: A JSON patch (RFC 6902). The additional step `absent` tests that an object lacks a field.
      type: array
      maxItems: 1000
      items:
        type: object
        properties:
          op: {type: string, enum: [add, remove, replace, move, copy, test, absent]}
          path: {type: string}
          from: {type: string}
          value: {$ref: "#/components/schemas/Value"}
        required: [op, path]
        additionalProperties: true

    If:
      description: Conditions on an entry. All that are given must hold.
      type: object
      properties: &condition
        rev: {$ref: "#/components/schemas/Rev"}
        version: {$ref: "#/components/schemas/Rev"}
        absent: {type: boolean, const: true}
        exists: {type: boolean, const: true}
        value: {$ref: "#/components/schemas/Value"}
      minProperties: 1
      additionalProperties: false
    OtherRoom:
      description: >-
        The room of a condition or an operation. Default: the room of the URL. Other rooms are for `server` and `operator`
        tokens that cover them, over HTTP. A transaction names at most 64 rooms (16 under rules 13), including that of
        the URL. A room without a session has no keys and no lock holders. If the transaction
        names another room and writes nothing, that also applies to the room of the URL.
      type: string
      minLength: 1
      maxLength: 256
    Condition:
      oneOf:
        - type: object
          properties:
            room: {$ref: "#/components/schemas/OtherRoom"}
            session: {$ref: "#/components/schemas/ID"}
          required: [session]
          additionalProperties: false
        - type: object
          properties:
            <<: *condition
            room: {$ref: "#/components/schemas/OtherRoom"}
            store: {$ref: "#/components/schemas/Store"}
            key: {$ref: "#/components/schemas/Key"}
            fence: {$ref: "#/components/schemas/Fence"}
            tests:
              $ref: "#/components/schemas/JSONPatch"
              description: Only the steps `test` and `absent`. Holds if the entry exists and passes them all.
          required: [key]
          additionalProperties: false
        - type: object
          description: Holds if exactly `count` keys have the prefix, and none was written after `max_rev`.
          properties:
            room: {$ref: "#/components/schemas/OtherRoom"}
            store: {$ref: "#/components/schemas/Store"}
            prefix: {type: string}
            count: {type: integer, format: int64, minimum: 0}
            max_rev: {$ref: "#/components/schemas/Rev"}
          required: [prefix, count, max_rev]
          additionalProperties: false
    Txn:
      description: |
        A transaction. If other rooms are only read, it is an ordinary one of the URL's room. If it writes nothing at all,
        that room needs no session either. If either branch writes another room, these rules apply:

        * `acquire` and `release` are refused.
        * All conditions are checked first. Then each room's operations run together, in the order in which the branch
          first names the rooms, under that room's limits, locks and quotas. Results keep the order of the request.
        * Each changed room gets a revision of its own, so the result of a write has the `rev` that a condition on its key
          needs next. The response's own `rev` is that of the last room.
        * It counts as a write for the rate limits of the URL's room and of each written room.
      type: object
      properties:
        <<: &txn
          if: {type: array, maxItems: 128, items: {$ref: "#/components/schemas/Condition"}}
          then: {type: array, maxItems: 128, items: {$ref: "#/components/schemas/Operation"}}
          else: {type: array, maxItems: 128, items: {$ref: "#/components/schemas/Operation"}}
          sums_only: {$ref: "#/components/schemas/SumsOnly"}
        rooms:
          description: The lifetimes and sessions of rooms other than that of the URL, by name. It needs rules 14.
          type: object
          maxProperties: 63
          additionalProperties: {$ref: "#/components/schemas/TxnRoom"}
      required: [then]
      additionalProperties: false
    TxnRoom:
      type: object
      properties:
        lasting: {type: boolean, description: "As `?lasting=` for a single write, if the chosen branch writes this room."}
        open_ms:
          type: integer
          format: int64
          minimum: 1
          maximum: 86400000
          description: As `?open_ms=` for a single write, if the chosen branch writes this room. It excludes `lasting`.
        session:
          $ref: "#/components/schemas/ID"
          description: The transaction fails with `session_ended` unless this session is live, even if it only reads the room.
      additionalProperties: false
    AsPut:
      description: >-
        A merge clears the TTL and the binding of each key that it sets, as a `put` does. Otherwise it keeps them.
      type: boolean
    SumsOnly:
      description: The results of `update`, `append`, `remove` and `patch` have no `value`.
      type: boolean
    Initial:
      description: The value that an absent key counts as, for `add`, `append`, `remove` and `update`.
    FieldPath:
      description: >-
        The names that lead to a field in nested objects, for `add`, `append` and `remove`. The first two create missing
        fields. `add` returns the field's sum, and the others the key's whole value. It needs the `read` permission.
      type: array
      maxItems: 16
      items: {type: string}
    Bound:
      description: >-
        The least or greatest sum that `add` accepts. Beyond it, the write fails with `conflict` and the reason `bound`.
        It needs the `read` permission.
      type: number
    MaxLength:
      description: >-
        The most items that the array may have after `append`. Beyond it, the write fails with `conflict` and the reason
        `bound`. It needs the `read` permission.
      type: integer
      format: int64
      minimum: 0
    Operation:
      description: An operation, identified by its verb. Unknown fields are refused.
      oneOf:
        - type: object
          properties:
            room: {$ref: "#/components/schemas/OtherRoom"}
            <<: &get
              do: {const: get}
              store: {$ref: "#/components/schemas/Store"}
              key: {$ref: "#/components/schemas/Key"}
          required: [do, key]
          additionalProperties: false
        - type: object
          properties:
            room: {$ref: "#/components/schemas/OtherRoom"}
            <<: &put
              <<: &keyOperation
                store: {$ref: "#/components/schemas/Store"}
                key: {$ref: "#/components/schemas/Key"}
                if: {$ref: "#/components/schemas/If"}
                fence: {$ref: "#/components/schemas/Fence"}
                ttl_ms: {type: integer, format: int64, minimum: 1, maximum: 31536000000}
                bind: {oneOf: [{type: boolean, const: true}, {$ref: "#/components/schemas/ID"}], description: "A peer's id, or true for the calling peer. Another user's peer needs the `peers` permission."}
              do: {const: put}
              value: {$ref: "#/components/schemas/Value"}
          required: [do, key, value]
          additionalProperties: false
        - type: object
          properties:
            room: {$ref: "#/components/schemas/OtherRoom"}
            <<: &update
              <<: *keyOperation
              do: {const: update}
              value: {$ref: "#/components/schemas/Value"}
              initial: {$ref: "#/components/schemas/Initial"}
          required: [do, key, value]
          additionalProperties: false
        - type: object
          properties:
            room: {$ref: "#/components/schemas/OtherRoom"}
            <<: &append
              <<: *keyOperation
              do: {const: append}
              values: {type: array, items: {}}
              unique: {type: boolean}
              initial: {$ref: "#/components/schemas/Initial"}
              path: {$ref: "#/components/schemas/FieldPath"}
              max_length: {$ref: "#/components/schemas/MaxLength"}
          required: [do, key, values]
          additionalProperties: false
        - type: object
          properties:
            room: {$ref: "#/components/schemas/OtherRoom"}
            <<: &remove
              <<: *keyOperation
              do: {const: remove}
              values: {type: array, items: {}}
              initial: {$ref: "#/components/schemas/Initial"}
              path: {$ref: "#/components/schemas/FieldPath"}
          required: [do, key, values]
          additionalProperties: false
        - type: object
          properties:
            room: {$ref: "#/components/schemas/OtherRoom"}
            <<: &add
              <<: *keyOperation
              do: {const: add}
              by: {type: number}
              initial: {$ref: "#/components/schemas/Initial"}
              path: {$ref: "#/components/schemas/FieldPath"}
              min: {$ref: "#/components/schemas/Bound"}
              max: {$ref: "#/components/schemas/Bound"}
          required: [do, key, by]
          additionalProperties: false
        - type: object
          properties:
            room: {$ref: "#/components/schemas/OtherRoom"}
            <<: &patch
              <<: *keyOperation
              do: {const: patch}
              merge: {$ref: "#/components/schemas/Value"}
              ops: {$ref: "#/components/schemas/JSONPatch"}
          required: [do, key]
          if: {oneOf: [{required: [merge]}, {required: [ops]}]}
          else: false
          additionalProperties: false
        - type: object
          properties:
            room: {$ref: "#/components/schemas/OtherRoom"}
            <<: &delete
              do: {const: delete}
              store: {$ref: "#/components/schemas/Store"}
              key: {$ref: "#/components/schemas/Key"}
              if: {$ref: "#/components/schemas/If"}
              fence: {$ref: "#/components/schemas/Fence"}
          required: [do, key]
          additionalProperties: false
        - type: object
          properties:
            room: {$ref: "#/components/schemas/OtherRoom"}
            <<: &deletePrefix
              do: {const: delete}
              store: {$ref: "#/components/schemas/Store"}
              prefix: {type: string, maxLength: 256}
              fences: {$ref: "#/components/schemas/Fences"}
          required: [do, prefix]
          additionalProperties: false
        - type: object
          properties:
            room: {$ref: "#/components/schemas/OtherRoom"}
            <<: &merge
              do: {const: merge}
              store: {$ref: "#/components/schemas/Store"}
              set: {$ref: "#/components/schemas/Values"}
              delete: {type: array, maxItems: 20000, items: {$ref: "#/components/schemas/Key"}}
              fences: {$ref: "#/components/schemas/Fences"}
              as_put: {$ref: "#/components/schemas/AsPut"}
          required: [do]
          if: {anyOf: [{required: [set]}, {required: [delete]}]}
          else: false
          additionalProperties: false
        - type: object
          properties:
            room: {$ref: "#/components/schemas/OtherRoom"}
            <<: &replace
              do: {const: replace}
              store: {$ref: "#/components/schemas/Store"}
              data: {$ref: "#/components/schemas/Values"}
              fences: {$ref: "#/components/schemas/Fences"}
          required: [do, data]
          additionalProperties: false
        - type: object
          properties:
            room: {$ref: "#/components/schemas/OtherRoom"}
            <<: &deleteMessage
              do: {const: delete_message}
              topic: {$ref: "#/components/schemas/Key"}
              message: {$ref: "#/components/schemas/MessageID"}
          required: [do, topic, message]
          additionalProperties: false
        - type: object
          properties:
            room: {$ref: "#/components/schemas/OtherRoom"}
            <<: &send
              do: {const: send}
              topic: {$ref: "#/components/schemas/Key"}
              data: {$ref: "#/components/schemas/Value"}
              to: {$ref: "#/components/schemas/To"}
              echo: {type: boolean}
          required: [do, topic, data]
          additionalProperties: false
        - type: object
          properties: &acquire
            do: {const: acquire}
            store: {$ref: "#/components/schemas/Store"}
            key: {$ref: "#/components/schemas/Key"}
            ttl_ms: {$ref: "#/components/schemas/LockTTL"}
            mode: {$ref: "#/components/schemas/Mode"}
            permits: {$ref: "#/components/schemas/Permits"}
            delay_ms: {$ref: "#/components/schemas/Delay"}
            release_on_detach: {type: boolean}
            data: {$ref: "#/components/schemas/Value"}
          required: [do, key]
          additionalProperties: false
        - type: object
          properties: &release
            do: {const: release}
            store: {$ref: "#/components/schemas/Store"}
            key: {$ref: "#/components/schemas/Key"}
            fence: {$ref: "#/components/schemas/Fence"}
          required: [do, key, fence]
          additionalProperties: false
    TxnResult:
      type: object
      properties:
        applied: {type: boolean, description: "Whether the conditions held, and `then` ran."}
        rev: {$ref: "#/components/schemas/Rev"}
        results:
          type: array
          items:
            description: >-
              The operation's result, at the transaction's revision. If the entry has changed since the first response,
              a retry gets `version`, but no `value` or `entry`. An `add` always has its sum.
            type: object
            properties:
              version: {$ref: "#/components/schemas/Rev"}
              value: {$ref: "#/components/schemas/Value"}
              existed: {type: boolean}
              fence: {$ref: "#/components/schemas/Fence"}
              entry: {oneOf: [{$ref: "#/components/schemas/Entry"}, {type: "null"}]}
              rev:
                $ref: "#/components/schemas/Rev"
                description: >-
                  The revision of a `get` that has no `entry`. In a transaction that writes other rooms, also that of
                  the keys which the operation has written, or 0 for a deleted key. The transaction's own `rev` is then
                  that of its last room.
      required: [applied, rev, results]

    Mode: {type: string, enum: [exclusive, shared], description: "Any number of owners can hold a shared lock at the same time. Default: `exclusive`."}
    Permits: {type: integer, format: int64, minimum: 1, maximum: 100000, description: "How many owners may hold an exclusive lock at a time (a semaphore). Default: 1."}
    Delay: {type: integer, format: int64, minimum: 0, maximum: 3600000, description: "How long the lock stays unavailable after its lease has expired. Default: 0."}
    Acquire:
      type: object
      properties:
        owner: {$ref: "#/components/schemas/Owner", description: "A secret name. If it is omitted, the server generates an unguessable one. Peers own their locks themselves, and omit it."}
        instance:
          type: string
          minLength: 1
          maxLength: 64
          description: >-
            A random id of this process, the same in all its retries. Instances of one `owner` wait for each other. A
            request without one acquires any grant of its owner again, and a grant without one goes to the first
            instance that asks. Not for peers.
        ttl_ms: {$ref: "#/components/schemas/LockTTL"}
        wait_ms: {type: integer, format: int64, minimum: 0, maximum: 86400000, description: "Default: 0."}
        mode: {$ref: "#/components/schemas/Mode"}
        permits: {$ref: "#/components/schemas/Permits"}
        delay_ms: {$ref: "#/components/schemas/Delay"}
        passive:
          type: boolean
          description: >-
            The lock is no use of the room: it neither restarts nor suspends the idle timeout, the linger does not wait
            for it, and it ends with the session. It becomes an ordinary lock if its owner acquires it again without this
            field. It needs rules 14, is not for peers, and excludes `lasting`, `open_ms` and `delay_ms`.
        release_on_detach: {type: boolean, description: For peers only. The lock is released when the peer's connection is lost.}
        data: {$ref: "#/components/schemas/Value", description: "Data that everybody can see, at most 1 KiB."}
      additionalProperties: false
    Grant:
      type: object
      properties:
        fence: {$ref: "#/components/schemas/Fence"}
        owner: {type: string, description: A secret. Anyone who knows it can write under the lock.}
        holder: {type: string, description: "The owner's public name, as it appears in events and lists."}
        ttl_ms: {$ref: "#/components/schemas/Millis"}
        expires_in_ms: {$ref: "#/components/schemas/Millis"}
      required: [fence, owner, holder]
    Lock:
      type: object
      properties:
        store: {$ref: "#/components/schemas/Store"}
        key: {$ref: "#/components/schemas/Key"}
        mode: {type: string, enum: [exclusive, shared]}
        permits: {type: integer, format: int64, minimum: 1}
        holders:
          type: array
          items:
            type: object
            properties:
              owner: {type: string}
              fence: {$ref: "#/components/schemas/Fence"}
              since: {$ref: "#/components/schemas/Time"}
              expires_in_ms: {$ref: "#/components/schemas/Millis", description: "The remaining time according to the leader. It is absent in snapshots, if the leader is unreachable, and for a lock without a TTL."}
              ttl_ms: {$ref: "#/components/schemas/Millis", description: "With `who`, the full length of the lease."}
              delay_ms: {$ref: "#/components/schemas/Millis"}
              passive: {type: boolean, const: true, description: The grant does not keep its room alive.}
              data: {$ref: "#/components/schemas/Value"}
              user: {type: string, description: This field and the next three are present only with `who`.}
              peer: {$ref: "#/components/schemas/ID"}
              name: {type: string, description: The name of the peer.}
              address: {type: string, description: The address of a caller without a token.}
            required: [owner, fence, since]
        queue:
          type: array
          items:
            type: object
            properties:
              owner: {type: string}
              since: {$ref: "#/components/schemas/Time"}
              passive: {type: boolean, const: true, description: The request is for a passive lock.}
              user: {type: string, description: This field and the next three are present only with `who`.}
              peer: {$ref: "#/components/schemas/ID"}
              name: {type: string, description: The name of the peer.}
              address: {type: string, description: The address of a caller without a token.}
            required: [owner, since]
        delay_ends_in_ms: {$ref: "#/components/schemas/Millis", description: "How much longer the lock stays unavailable. It is absent in snapshots, and if the leader is unreachable."}
      required: [store, key, mode, permits, holders, queue]
    Locks:
      type: object
      properties:
        locks: {type: array, items: {$ref: "#/components/schemas/Lock"}}
        next: {type: string}
      required: [locks]
    Valid:
      type: object
      properties:
        valid: {type: boolean}
        reason: {type: string, description: "`released`, `expired` or `broken`, if the node still knows how the grant ended."}
      required: [valid]

    Peer:
      type: object
      properties:
        peer: {$ref: "#/components/schemas/ID"}
        user: {type: string}
        ref: {type: string}
        role: {type: string}
        name: {type: string}
        data: {$ref: "#/components/schemas/Value"}
        state: {type: string, enum: [attached, detached]}
        joined_at: {$ref: "#/components/schemas/Time"}
        joined_rev: {$ref: "#/components/schemas/Rev"}
        node: {type: string, description: "With `who`, the node that serves the peer's WebSocket."}
      required: [peer, role, state, joined_at, joined_rev]
    Peers:
      type: object
      properties:
        peers: {type: array, items: {$ref: "#/components/schemas/Peer"}}
        next: {type: string}
      required: [peers]
    Joined:
      type: object
      properties:
        peer: {$ref: "#/components/schemas/ID"}
        resume_key: {type: string}
        session: {$ref: "#/components/schemas/ID"}
        ttl_ms: {$ref: "#/components/schemas/Millis"}
        rev: {$ref: "#/components/schemas/Rev"}
      required: [peer, resume_key, session, ttl_ms, rev]

    To:
      description: The message goes to every peer that one of the lists names. At least one list must be non-empty.
      type: object
      properties:
        peers: {type: array, items: {type: string}}
        users: {type: array, items: {type: string}}
        refs: {type: array, items: {type: string}}
        roles: {type: array, items: {type: string}}
      minProperties: 1
      additionalProperties: false
    Message:
      type: object
      properties:
        topic: {$ref: "#/components/schemas/Key"}
        data: {$ref: "#/components/schemas/Value"}
        to: {$ref: "#/components/schemas/To"}
        echo: {type: boolean, description: The sender also receives the message.}
        ephemeral: {type: boolean, description: "The message bypasses the Raft log. It has no revision of its own, is never replayed, and is delivered at most once."}
      required: [topic, data]
      additionalProperties: false

    EventType: {type: string, enum: [put, delete, lock, peer, message, session]}
    Event:
      oneOf:
        - type: object
          properties:
            type: {const: put}
            store: {$ref: "#/components/schemas/Store"}
            key: {$ref: "#/components/schemas/Key"}
            value: {$ref: "#/components/schemas/Value"}
            version: {$ref: "#/components/schemas/Rev"}
            rev: {$ref: "#/components/schemas/Rev"}
            created_rev: {$ref: "#/components/schemas/Rev"}
            by: {$ref: "#/components/schemas/By"}
            at: {$ref: "#/components/schemas/Time"}
            expires_at: {$ref: "#/components/schemas/Time"}
            bound_to: {$ref: "#/components/schemas/ID"}
            previous: {$ref: "#/components/schemas/Value", description: Only in the history with `all`.}
          required: [type, store, key, value, version, rev, created_rev, by, at]
        - description: A put on a socket with `deltas`. It applies to the value that this connection has last delivered.
          type: object
          properties:
            type: {const: put}
            store: {$ref: "#/components/schemas/Store"}
            key: {$ref: "#/components/schemas/Key"}
            delta: {$ref: "#/components/schemas/Delta"}
            version: {$ref: "#/components/schemas/Rev"}
            rev: {$ref: "#/components/schemas/Rev"}
            created_rev: {$ref: "#/components/schemas/Rev"}
            by: {$ref: "#/components/schemas/By"}
            at: {$ref: "#/components/schemas/Time"}
            expires_at: {$ref: "#/components/schemas/Time"}
            bound_to: {$ref: "#/components/schemas/ID"}
          required: [type, store, key, delta, version, rev, created_rev, by, at]
        - type: object
          properties:
            type: {const: delete}
            store: {$ref: "#/components/schemas/Store"}
            key: {$ref: "#/components/schemas/Key"}
            by: {$ref: "#/components/schemas/By"}
            at: {$ref: "#/components/schemas/Time"}
            reason: {type: string, enum: [deleted, expired, unbound, replaced]}
            rev: {$ref: "#/components/schemas/Rev"}
            previous: {$ref: "#/components/schemas/Value", description: Only in the history with `all`.}
          required: [type, store, key, by, at, reason, rev]
        - type: object
          properties:
            type: {const: lock}
            store: {$ref: "#/components/schemas/Store"}
            key: {$ref: "#/components/schemas/Key"}
            state: {type: string, enum: [acquired, released, expired, broken]}
            owner: {type: string}
            fence: {$ref: "#/components/schemas/Fence"}
            waiting: {type: integer, format: int64, minimum: 0}
            data: {$ref: "#/components/schemas/Value", description: "With `acquired`: the holder's data."}
            rev: {$ref: "#/components/schemas/Rev"}
            by: {$ref: "#/components/schemas/By", description: "Only in the history with `all`, like `at`."}
            at: {$ref: "#/components/schemas/Time"}
            user: {type: string, description: "Only in the history with `all`: the user of the owner."}
          required: [type, store, key, state, owner, fence, waiting, rev]
        - description: >-
            A lock's queue has changed. After one such event, further changes are combined into another event a second
            later.
          type: object
          properties:
            type: {const: lock}
            store: {$ref: "#/components/schemas/Store"}
            key: {$ref: "#/components/schemas/Key"}
            state: {type: string, enum: [queue]}
            waiting: {type: integer, format: int64, minimum: 0}
            next: {type: array, items: {type: string}, maxItems: 10, description: The first owners in the queue.}
            rev: {$ref: "#/components/schemas/Rev"}
            by: {$ref: "#/components/schemas/By", description: "Only in the history with `all`, like `at`."}
            at: {$ref: "#/components/schemas/Time"}
          required: [type, store, key, state, waiting, next, rev]
        - type: object
          properties:
            type: {const: peer}
            state: {type: string, enum: [joined, updated, detached, attached, left]}
            peer: {$ref: "#/components/schemas/Peer"}
            reason: {type: string, enum: [left, removed, grace, expired], description: Why the peer has left.}
            denied: {type: string, enum: [revoked, barred, policy], description: Only in the history with `all`. Why a peer that is detached or has left was no longer allowed in the room.}
            rev: {$ref: "#/components/schemas/Rev"}
            by: {$ref: "#/components/schemas/By", description: "Only in the history with `all`, like `at`."}
            at: {$ref: "#/components/schemas/Time"}
          required: [type, state, peer, rev]
        - {$ref: "#/components/schemas/MessageEvent"}
        - type: object
          description: A kept message was removed. Only watchers that have asked for kept messages receive this event.
          properties:
            type: {const: message_deleted}
            topic: {$ref: "#/components/schemas/Key"}
            id: {$ref: "#/components/schemas/MessageID"}
            reason: {type: string, enum: [deleted, dropped], description: A dropped message was evicted by newer ones.}
            rev: {$ref: "#/components/schemas/Rev"}
            by: {$ref: "#/components/schemas/By", description: "Only in the history with `all`, like `at`."}
            at: {$ref: "#/components/schemas/Time"}
          required: [type, topic, id, reason, rev]
        - type: object
          properties:
            type: {const: session}
            state: {type: string, enum: [started, ended]}
            session: {$ref: "#/components/schemas/ID"}
            reason: {type: string, enum: [ended, empty, idle], description: Why the session has ended.}
            rev: {$ref: "#/components/schemas/Rev"}
            by: {$ref: "#/components/schemas/By", description: "Only in the history with `all`, like `at`."}
            at: {$ref: "#/components/schemas/Time"}
          required: [type, state, session, rev]
    Frame:
      description: One frame of a watcher's stream.
      oneOf:
        - description: A page of a snapshot. Only the last one, where `more` is false, has `rev`.
          type: object
          properties:
            snapshot: {$ref: "#/components/schemas/Snapshot"}
            for: {$ref: "#/components/schemas/Rev"}
            rev: {$ref: "#/components/schemas/Rev"}
            more: {type: boolean}
          required: [snapshot, more]
        - description: All events that match the filter, from the previous frame up to `rev`.
          type: object
          properties:
            events: {type: array, items: {$ref: "#/components/schemas/Event"}}
            rev: {$ref: "#/components/schemas/Rev"}
          required: [events, rev]
        - description: A bookmark, which confirms that the watcher has missed nothing up to this revision.
          type: object
          properties:
            rev: {$ref: "#/components/schemas/Rev"}
          required: [rev]
        - description: Ephemeral messages.
          type: object
          properties:
            ephemeral: {type: array, items: {$ref: "#/components/schemas/Ephemeral"}}
          required: [ephemeral]
        - description: >-
            A reset. Discard the local state, because a snapshot follows. `compacted`: the node no longer has the missed
            events. `slow`: the client is behind by more than a megabyte, and by more than the size of a snapshot.
            `session`: another session has begun. `restored`: the node's whole state was replaced. `policy`: what the
            watcher may see has changed. A client that has not caught up after three consecutive resets is closed with
            4001, and one that reads nothing for 15 s is disconnected.
          type: object
          properties:
            reset: {type: string, enum: [compacted, session, restored, policy, slow]}
          required: [reset]
        - description: The caller's rules after a change of its role, token or policy, on a socket with `rights`.
          type: object
          properties:
            rights: {$ref: "#/components/schemas/Rights"}
          required: [rights]
          additionalProperties: false
        - description: The number of peers, on a socket with `peer_count`. Null without the `peers` permission.
          type: object
          properties:
            peer_count: {type: [integer, "null"], minimum: 0}
          required: [peer_count]
        - description: The counts of the `tally` request whose id is `for`.
          type: object
          properties:
            tally: {$ref: "#/components/schemas/Tally"}
            for: {$ref: "#/components/schemas/RequestID"}
          required: [tally, for]
    LiveSessions:
      description: The ids of sessions, by the names of their rooms.
      type: object
      additionalProperties: {$ref: "#/components/schemas/ID"}
    PrefixFrame:
      description: >-
        One frame of the stream of all rooms with a prefix. A resume sends the remaining events of the sessions that have
        ended, then `live`, then the missed events of each live room or its reset and snapshot, and then `synced`. An
        unchanged room sends nothing. Nodes keep a session's events for a minute after its end, within their memory for
        events. A reader that is too slow for a room gets a reset, and one that falls far behind is disconnected.
      oneOf:
        - description: >-
            A page of a room's snapshot. Only the last one has `rev`. A null `session` says that the room's session has
            ended.
          type: object
          properties:
            room: {$ref: "#/components/schemas/Key"}
            snapshot: {$ref: "#/components/schemas/Snapshot"}
            rev: {$ref: "#/components/schemas/Rev"}
            more: {type: boolean}
          required: [room, snapshot, more]
        - description: The matching events of one revision.
          type: object
          properties:
            room: {$ref: "#/components/schemas/Key"}
            events: {type: array, items: {$ref: "#/components/schemas/Event"}}
            rev: {$ref: "#/components/schemas/Rev"}
          required: [room, events, rev]
        - description: A reset. Discard this room's state, but keep the id. A snapshot of the room follows.
          type: object
          properties:
            room: {$ref: "#/components/schemas/Key"}
            reset: {type: string, enum: [compacted, restored, slow]}
          required: [room, reset]
        - description: >-
            A page of the live rooms, each with the id of its session. After the last page, a session that no page has
            listed has ended, and none of its events follow. The list is sent on a resume, and when the node's
            state is replaced.
          type: object
          properties:
            live: {$ref: "#/components/schemas/LiveSessions"}
            more: {type: boolean}
            missed: {type: boolean, description: "True on the last page if the reader may lack events of sessions that have ended."}
          required: [live, more]
        - description: The reader has all rooms as of this revision. It is sent once for each request.
          type: object
          properties:
            synced: {const: true}
            rev: {$ref: "#/components/schemas/Rev"}
          required: [synced, rev]
        - description: A bookmark, which confirms that the reader has missed nothing up to this revision.
          type: object
          properties:
            rev: {$ref: "#/components/schemas/Rev"}
          required: [rev]
          additionalProperties: false
    Batch:
      type: object
      properties:
        requests:
          type: array
          minItems: 1
          maxItems: 256
          items: {$ref: "#/components/schemas/BatchPart"}
      required: [requests]
    BatchPart:
      type: object
      properties:
        method: {type: string, description: "GET, PUT, POST, PATCH or DELETE."}
        path: {type: string, description: "The percent-encoded path with its query. It begins with `/v1`, also behind a proxy with a prefix."}
        headers:
          type: object
          additionalProperties: {type: string}
          description: >-
            Any of Content-Type, If-Match, If-None-Match, Idempotency-Key, Idempotency-Floor, the `Conclave-` headers,
            Authorization, X-Request-ID, traceparent and tracestate. The last four default to those of the batch.
        body:
          description: >-
            The request's JSON body itself, not a string that contains it. Its bytes are kept, so a retry with the same
            idempotency key may come alone or in another batch.
      required: [method, path]
    BatchResponses:
      type: object
      properties:
        responses: {type: array, items: {$ref: "#/components/schemas/BatchPartResponse"}}
      required: [responses]
    BatchPartResponse:
      type: object
      properties:
        status: {type: integer}
        headers:
          type: object
          additionalProperties: {type: string}
          description: Those of Conclave-Rev, Conclave-Session, ETag, Retry-After and X-Request-ID that the response has, spelled like this.
        body: {description: "The response's JSON body, which is a Problem for an error. It is absent with 304."}
      required: [status, headers]
    Renewals:
      type: object
      properties:
        locks: {type: array, minItems: 1, items: {$ref: "#/components/schemas/LockRenewal"}}
      required: [locks]
      additionalProperties: false
    LockRenewal:
      type: object
      properties:
        room: {type: string, minLength: 1}
        session: {$ref: "#/components/schemas/ID", description: Renew the lock only in this session.}
        store: {$ref: "#/components/schemas/Store"}
        key: {$ref: "#/components/schemas/Key"}
        fence: {$ref: "#/components/schemas/Fence"}
        owner: {$ref: "#/components/schemas/Owner"}
      required: [room, key, fence, owner]
      additionalProperties: false
    RenewalsResult:
      type: object
      properties:
        not_renewed:
          description: The indexes of the locks that were not renewed, in ascending order.
          type: array
          items: {type: integer, minimum: 0}
      required: [not_renewed]
    Seals:
      type: object
      properties:
        keys:
          description: Idempotency keys of the form `~NAME~NUMBER`.
          type: array
          minItems: 1
          maxItems: 256
          items: {type: string}
      required: [keys]
      additionalProperties: false
    SealsResult:
      type: object
      properties:
        sealed: {type: integer, minimum: 1, description: The number of keys.}
      required: [sealed]
    LiveKitEvent: {type: object, description: LiveKit's `WebhookEvent`.}
    Delta:
      description: |
        The change of a value. Snapshots and responses always contain whole values, and so does a `put` if the value is
        shorter than 256 bytes or a delta would save little.

        * `[v]`: the new value is `v`.
        * `[]`: remove this field.
        * `{"name": delta, …}`: apply each delta to that field of an object. Existing fields keep their position, and new
          fields are appended in the order given. For an array, the names are the indexes of existing items.
        * `[from, to, [items], …]`: build a new array. For each group of three, copy the old items from index `from` up to
          but excluding `to`, then append the `items`.
      oneOf: [{type: object}, {type: array, items: {}}]
    Tally:
      type: object
      properties:
        counts:
          description: >-
            The 64 most frequent values, a string as itself and another scalar as its JSON text. By item, the most
            frequent items that fit into 16 KiB. Null if withheld.
          type: [object, "null"]
          additionalProperties: {type: integer, format: int64, minimum: 1}
        other: {type: integer, format: int64, minimum: 0, description: How many keys are not in `counts`.}
        total: {type: integer, format: int64, minimum: 0}
        users: {type: integer, format: int64, minimum: 0, description: "By item, how many different authors the keys have."}
        rev: {$ref: "#/components/schemas/Rev", description: The revision at which the counts are exact. A stream cannot be resumed from it.}
        withheld:
          enum: [while, min_changes, min_users, forbidden, tally_bytes]
          description: >-
            Why `counts` is null: no rule's condition holds, the node has not published a result under the minimum yet,
            the caller has lost the permission, or the node's memory for tallies is full. A node that begins to count in
            the middle of a poll usually needs between one and two times the minimum. An empty tally is always shown.
      required: [counts]
    Snapshot:
      description: One page of the state that the filters of a watch match.
      type: object
      properties:
        session: {oneOf: [{$ref: "#/components/schemas/ID"}, {type: "null"}]}
        stores: {type: object, additionalProperties: {type: array, items: {$ref: "#/components/schemas/Entry"}}}
        peers: {type: array, items: {$ref: "#/components/schemas/Peer"}}
        locks: {type: array, items: {$ref: "#/components/schemas/Lock"}}
        messages:
          description: The kept messages, if the request has asked for them, by topic and then oldest first.
          type: array
          items: {$ref: "#/components/schemas/MessageEvent"}
      required: [session, stores, peers, locks]
    Ephemeral:
      description: >-
        A message that is not logged and has no revision. For a slow watcher, only the latest one per sender, topic and
        `to` stays queued, up to 1,024 messages or 256 KiB. Likewise, only the latest is delivered while the sender is over
        its share of CPU time. A node keeps up to 8 MiB of presence per session, where each value counts as twice its size
        plus 1 KiB.
      type: object
      properties:
        topic: {$ref: "#/components/schemas/Key"}
        data: {$ref: "#/components/schemas/Value"}
        from: {$ref: "#/components/schemas/By"}
      required: [topic, data, from]

    # The WebSocket. To add a verb, add its request to SocketRequest and its result to SocketResults. Then run
    # `npm run generate` in sdk, which writes the TypeScript types.
    SocketRequest:
      description: A frame that a client sends.
      oneOf:
        - {$ref: "#/components/schemas/HelloRequest"}
        - {$ref: "#/components/schemas/GetRequest"}
        - {$ref: "#/components/schemas/ListRequest"}
        - {$ref: "#/components/schemas/PutRequest"}
        - {$ref: "#/components/schemas/UpdateRequest"}
        - {$ref: "#/components/schemas/AppendRequest"}
        - {$ref: "#/components/schemas/RemoveRequest"}
        - {$ref: "#/components/schemas/AddRequest"}
        - {$ref: "#/components/schemas/PatchRequest"}
        - {$ref: "#/components/schemas/DeleteRequest"}
        - {$ref: "#/components/schemas/DeletePrefixRequest"}
        - {$ref: "#/components/schemas/MergeRequest"}
        - {$ref: "#/components/schemas/ReplaceRequest"}
        - {$ref: "#/components/schemas/TxnRequest"}
        - {$ref: "#/components/schemas/WritesRequest"}
        - {$ref: "#/components/schemas/WatchRequest"}
        - {$ref: "#/components/schemas/UnwatchRequest"}
        - {$ref: "#/components/schemas/TallyRequest"}
        - {$ref: "#/components/schemas/AcquireRequest"}
        - {$ref: "#/components/schemas/RenewRequest"}
        - {$ref: "#/components/schemas/ReleaseRequest"}
        - {$ref: "#/components/schemas/CancelRequest"}
        - {$ref: "#/components/schemas/LocksRequest"}
        - {$ref: "#/components/schemas/ValidateRequest"}
        - {$ref: "#/components/schemas/PeersRequest"}
        - {$ref: "#/components/schemas/SendRequest"}
        - {$ref: "#/components/schemas/MessagesRequest"}
        - {$ref: "#/components/schemas/DeleteMessageRequest"}
        - {$ref: "#/components/schemas/SetSelfRequest"}
        - {$ref: "#/components/schemas/RemovePeerRequest"}
        - {$ref: "#/components/schemas/SetRoleRequest"}
        - {$ref: "#/components/schemas/EndRequest"}
        - {$ref: "#/components/schemas/LeaveRequest"}
        - {$ref: "#/components/schemas/PingRequest"}
        - {$ref: "#/components/schemas/AuthRequest"}
    SocketFrame:
      description: A frame that a server sends. Responses have the `id` of their request; stream frames have no `id`.
      oneOf:
        - {$ref: "#/components/schemas/SocketSuccess"}
        - {$ref: "#/components/schemas/SocketFailure"}
        - {$ref: "#/components/schemas/SocketWaiting"}
        - {$ref: "#/components/schemas/Frame"}
    SocketSuccess:
      type: object
      properties:
        id: {$ref: "#/components/schemas/RequestID"}
        ok: {type: object, additionalProperties: true, description: "`SocketResults` has its schema for each verb."}
      required: [id, ok]
    SocketFailure:
      type: object
      properties:
        id: {$ref: "#/components/schemas/RequestID"}
        error: {$ref: "#/components/schemas/SocketError"}
      required: [id, error]
    SocketError:
      type: object
      properties:
        code: {$ref: "#/components/schemas/Code"}
        message: {type: string}
        retry: {$ref: "#/components/schemas/Retry"}
        details: {$ref: "#/components/schemas/Details"}
      required: [code, message, retry]
    SocketWaiting:
      description: An `acquire` is waiting in the queue. Its response follows later.
      type: object
      properties:
        id: {$ref: "#/components/schemas/RequestID"}
        waiting:
          type: object
          properties:
            position: {type: integer, format: int64, minimum: 1, description: 1 is next in the queue.}
          required: [position]
      required: [id, waiting]
    SocketResults:
      description: Not a frame, but a table. Each field is a verb, and its schema is that of `ok` in the response.
      type: object
      properties:
        hello: {$ref: "#/components/schemas/Welcome"}
        get: {$ref: "#/components/schemas/GetResult"}
        list: {$ref: "#/components/schemas/ListResult"}
        put: {$ref: "#/components/schemas/Written"}
        update: {$ref: "#/components/schemas/Computed"}
        append: {$ref: "#/components/schemas/Computed"}
        remove: {$ref: "#/components/schemas/Computed"}
        add: {$ref: "#/components/schemas/Computed"}
        patch: {$ref: "#/components/schemas/Computed"}
        delete: {$ref: "#/components/schemas/Deleted"}
        merge: {$ref: "#/components/schemas/Done"}
        replace: {$ref: "#/components/schemas/Done"}
        txn: {$ref: "#/components/schemas/TxnResult"}
        writes: {$ref: "#/components/schemas/WritesResult"}
        watch: {$ref: "#/components/schemas/Done"}
        unwatch: {$ref: "#/components/schemas/Empty"}
        tally: {$ref: "#/components/schemas/Empty"}
        acquire: {$ref: "#/components/schemas/AcquireResult"}
        renew: {$ref: "#/components/schemas/RenewResult"}
        release: {$ref: "#/components/schemas/Done"}
        cancel: {$ref: "#/components/schemas/Empty"}
        locks: {$ref: "#/components/schemas/LocksResult"}
        validate: {$ref: "#/components/schemas/ValidateResult"}
        peers: {$ref: "#/components/schemas/PeersResult"}
        send: {$ref: "#/components/schemas/Done"}
        messages: {$ref: "#/components/schemas/KeptMessages"}
        delete_message: {$ref: "#/components/schemas/Deleted"}
        set_self: {$ref: "#/components/schemas/Done"}
        remove_peer: {$ref: "#/components/schemas/Done"}
        set_role: {$ref: "#/components/schemas/Done"}
        end: {$ref: "#/components/schemas/Done"}
        leave: {$ref: "#/components/schemas/Empty"}
        ping: {$ref: "#/components/schemas/Pong"}
        auth: {$ref: "#/components/schemas/AuthResult"}
    CloseCode:
      description: After a code from 4000 to 4099, reconnect and resume. Codes from 4100 to 4199 are final.
      oneOf:
        - {const: 1000, title: left, description: "The peer has left. A client sends this code only to leave."}
        - {const: 4001, title: slow, description: "The client does not read its frames fast enough, or did not send `hello` in time."}
        - {const: 4002, title: draining, description: The node is shutting down.}
        - {const: 4003, title: no_quorum, description: "The node has seen no leader for 10 s or is cut off from it, or the other nodes considered it dead and detached the peer."}
        - {const: 4005, title: full, description: "The node has too many connections, in total or from this address. Try another node."}
        - {const: 4100, title: unauthenticated, description: "No valid token arrived in time, or the token was revoked."}
        - {const: 4101, title: forbidden, description: "The origin is not allowed, or the role may no longer `join` or `observe`."}
        - {const: 4102, title: removed, description: "The peer was removed from the room, or the user is banned or is not a member of it."}
        - {const: 4103, title: session_ended, description: "The session has ended, and its last event was sent. Observers stay connected for the next session, unless they need a member key: those get 4102."}
        - {const: 4104, title: protocol, description: "The client sent a binary frame, a frame above 2 MiB (32 KiB before `hello`) or a frame without a readable `id`."}
        - {const: 4105, title: replaced, description: "A newer connection has taken over the peer. A late `hello` of an older one causes 4003. If both have the same `client`, the server first waits a second, and closes with 4003 instead if the newer one is gone by then."}

    RequestID: {type: integer, format: int64, minimum: 1, maximum: 9007199254740991, description: Increases with each new request.}
    Floor:
      type: integer
      format: int64
      minimum: 1
      description: >-
        Acknowledges the responses to all requests with lower ids, which the client will not repeat. It is at most the
        request's own `id`, and has an effect only in a write.
    WaitFloor:
      type: integer
      format: int64
      minimum: 1
      description: >-
        The id of the oldest `acquire` below `floor` that has got `waiting`, but no outcome yet. `floor` does not
        acknowledge the outcomes of waits from this id on.
    WriteSession:
      type: string
      description: >-
        The write fails with `session_ended` unless this session is live. It is for observers.
        An ephemeral message cannot have it.
    Resume:
      description: The peer and the stream position of an earlier connection. Observers have no `peer` and `key`.
      type: object
      properties:
        session: {$ref: "#/components/schemas/ID"}
        peer: {type: string}
        key: {type: string, description: "The `resume_key` of the peer, which a resume does not change. A wrong one is `forbidden`, except that the peer's own `client` becomes a new peer."}
        rev: {$ref: "#/components/schemas/Rev", description: "Without it, the stream starts with a snapshot. The node waits until it has applied this revision."}
      required: [session]
    Filter:
      description: >-
        Selects events. An empty filter selects all of them. Without `types`, the other fields determine which types
        match. An empty list, or a field that applies to none of the `types`, is refused.
      type: object
      properties:
        store: {$ref: "#/components/schemas/Store"}
        keys: {type: array, items: {$ref: "#/components/schemas/Pattern"}}
        types: {type: array, items: {$ref: "#/components/schemas/EventType"}}
        topics: {type: array, items: {$ref: "#/components/schemas/Pattern"}}
        snapshot: {type: boolean, description: Send a snapshot even if the stream resumes.}
      additionalProperties: false
    HelloRequest:
      description: The first request on a socket. The server ignores unknown fields and lists them in `ignored`.
      type: object
      properties:
        id: {$ref: "#/components/schemas/RequestID"}
        do: {const: hello}
        v: {const: 1, description: The version of the protocol.}
        agent: {type: string, description: The name of the client library.}
        client: {type: string, maxLength: 128, description: "A random name. With `id`, it identifies a retried request. Without it, requests cannot be retried on a new connection."}
        token: {type: string, description: It can also be sent in the header of the upgrade request.}
        name: {$ref: "#/components/schemas/Label"}
        ref: {$ref: "#/components/schemas/Label"}
        data: {$ref: "#/components/schemas/Value"}
        observe: {type: boolean, description: Watch the room without joining it as a peer.}
        profile: {type: string, description: Applies only if this request starts the session.}
        resume: {$ref: "#/components/schemas/Resume"}
        watch: {type: array, maxItems: 64, items: {$ref: "#/components/schemas/Filter"}}
        kept: &kept {type: boolean, description: Also send the kept messages of the topics that `watch` selects.}
        kept_last: &keptLast {type: integer, format: int64, minimum: 1, maximum: 10000, description: "Like `kept`, but snapshots have only the last so many messages of each topic."}
        keep: {$ref: "#/components/schemas/Keep"}
        deltas: {type: boolean, description: A put of a large value may have `delta` in place of `value`.}
        interval_ms: {type: integer, format: int64, minimum: 10, maximum: 10000, description: "At most one frame of events per interval, with only the last change of each key. A frame comes early before a response, for events of the own peer, its locks, the policy and the session, and after 256 KiB of changes."}
        peer_count: {type: boolean, description: Send the number of peers in place of the other peers.}
        own_locks: {type: boolean, description: Send only the locks that this peer holds or waits for.}
        rights: {type: boolean, description: "Send the rules of the caller's role in the response, and again when they change."}
        floors: {type: boolean, description: "The client's writes will have a `floor`. It then reserves 2 KiB for its responses instead of 16 KiB."}
        heartbeat_timeout_ms: {type: integer, format: int64, description: "The silence after which the node counts this connection as broken. The node clamps it to between 6000 and three times `ping_ms`, which is the default. It pings after a third of this time. Time in which it does not read the socket does not count, and after a snapshot or a burst of 32 KiB, the timeout applies again from the next pong."}
        lasting: {type: boolean, description: Make the room persistent.}
        silence_ms: {type: integer, format: int64, minimum: 0, maximum: 315360000000}
        grace_ms: {type: integer, format: int64, minimum: 0, maximum: 600000}
        linger_ms: {type: integer, format: int64, minimum: 0, maximum: 86400000}
      required: [id, do, v]
    GetRequest:
      description: Reads one key.
      type: object
      properties:
        <<: *get
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        consistency: &consistency {enum: [linearizable, stale]}
        min_rev: {$ref: "#/components/schemas/Rev"}
      required: [id, do, key]
      additionalProperties: false
    ListRequest:
      description: Reads a page of the entries of a store.
      type: object
      properties:
        <<: &page
          after: {type: string, description: The `next` of the previous page.}
          limit: {type: integer, format: int64, minimum: 1, maximum: 1000}
          consistency: *consistency
          min_rev: {$ref: "#/components/schemas/Rev"}
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        do: {const: list}
        store: {$ref: "#/components/schemas/Store"}
        prefix: {type: string}
      required: [id, do]
      additionalProperties: false
    PutRequest:
      description: Writes one key.
      type: object
      properties:
        <<: *put
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        session: {$ref: "#/components/schemas/WriteSession"}
        do: {const: put}
      required: [id, do, key, value]
      additionalProperties: false
    UpdateRequest:
      description: Appends to an array, merges into an object, or replaces any other value. Creates the key if it is absent.
      type: object
      properties:
        <<: *update
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        session: {$ref: "#/components/schemas/WriteSession"}
        do: {const: update}
      required: [id, do, key, value]
      additionalProperties: false
    AppendRequest:
      description: Appends items to an array. An absent key counts as `[]`.
      type: object
      properties:
        <<: *append
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        session: {$ref: "#/components/schemas/WriteSession"}
      required: [id, do, key, values]
      additionalProperties: false
    RemoveRequest:
      description: Removes items from an array. An absent key stays absent, and the result is `[]` with version 0.
      type: object
      properties:
        <<: *remove
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        session: {$ref: "#/components/schemas/WriteSession"}
      required: [id, do, key, values]
      additionalProperties: false
    AddRequest:
      description: Adds to a number.
      type: object
      properties:
        <<: *add
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        session: {$ref: "#/components/schemas/WriteSession"}
      required: [id, do, key, by]
      additionalProperties: false
    PatchRequest:
      description: Applies a merge patch (RFC 7396) or a JSON patch (RFC 6902).
      type: object
      properties:
        <<: *patch
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        session: {$ref: "#/components/schemas/WriteSession"}
      required: [id, do, key]
      oneOf: [{required: [merge]}, {required: [ops]}]
      additionalProperties: false
    DeleteRequest:
      description: Deletes one key.
      type: object
      properties:
        <<: *delete
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        session: {$ref: "#/components/schemas/WriteSession"}
      required: [id, do, key]
      additionalProperties: false
    DeletePrefixRequest:
      description: Deletes all keys with a prefix.
      type: object
      properties:
        <<: *deletePrefix
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        session: {$ref: "#/components/schemas/WriteSession"}
      required: [id, do, prefix]
      additionalProperties: false
    MergeRequest:
      description: Sets some keys of a store and deletes others.
      type: object
      properties:
        <<: *merge
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        session: {$ref: "#/components/schemas/WriteSession"}
      required: [id, do]
      anyOf: [{required: [set]}, {required: [delete]}]
      additionalProperties: false
    ReplaceRequest:
      description: Replaces the contents of a store. Entries whose value is equal are left unchanged.
      type: object
      properties:
        <<: *replace
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        session: {$ref: "#/components/schemas/WriteSession"}
      required: [id, do, data]
      additionalProperties: false
    TxnRequest:
      description: Runs a transaction.
      type: object
      properties:
        <<: *txn
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        session: {$ref: "#/components/schemas/WriteSession"}
        do: {const: txn}
      required: [id, do, then]
      additionalProperties: false
    WritesRequest:
      description: >-
        Applies several independent writes in order, each with its own revision and outcome. They use one id each, from
        `id` on. The request counts as one write for rate limits, and is charged for all of its work.
      type: object
      properties:
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        session: {$ref: "#/components/schemas/WriteSession"}
        do: {const: writes}
        sums_only: {$ref: "#/components/schemas/SumsOnly"}
        writes:
          type: array
          minItems: 1
          maxItems: 128
          items:
            description: A request without its `id`. It is a `txn`, or any operation of one except `get`, `acquire` and `release`.
            type: object
            properties:
              do: {type: string}
              stop_on_conflict: {type: boolean, description: "After a `conflict`, or a `txn` that is not `applied`, the later writes are not attempted."}
              stop_unless_bound: {type: boolean, description: "Like `stop_on_conflict`, except after a `conflict` with the reason `bound`."}
            additionalProperties: true
      required: [id, do, writes]
      additionalProperties: false
    WritesResult:
      type: object
      properties:
        outcomes:
          description: >-
            The outcomes of the first writes, at least one. The others were not attempted, because of a conflict,
            a limit of work or memory, or 1 MiB of returned values. A repeat gets the same outcomes, but without values
            that have changed since, and without the details of a `forbidden` that no longer applies.
          type: array
          items:
            type: object
            properties:
              ok: {type: object, additionalProperties: true, description: The result that the write has as a request of its own.}
              error: {$ref: "#/components/schemas/SocketError"}
      required: [outcomes]
    WatchRequest:
      description: Adds filters to the stream. A snapshot of what they match follows the response.
      type: object
      properties:
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        do: {const: watch}
        watch: {type: array, minItems: 1, maxItems: 64, items: {$ref: "#/components/schemas/Filter"}}
        kept: *kept
        kept_last: *keptLast
      required: [id, do, watch]
      additionalProperties: false
    TallyRequest:
      description: Starts a live tally of the keys under a prefix. Its first frame comes before the response.
      type: object
      properties:
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        do: {const: tally}
        store: {$ref: "#/components/schemas/Store"}
        prefix: {type: string, maxLength: 256, description: Without a `*`.}
        by: {const: item, description: "Count by what follows the prefix and one segment, instead of by value."}
      required: [id, do, prefix]
      additionalProperties: false
    UnwatchRequest:
      description: Removes the filters of an earlier `watch` or `hello`, or ends a `tally`.
      type: object
      properties:
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        do: {const: unwatch}
        watch: {$ref: "#/components/schemas/RequestID"}
        filter:
          type: integer
          minimum: 0
          maximum: 63
          description: Removes only the filter at this index of that request's list.
      required: [id, do, watch]
      additionalProperties: false
    AcquireRequest:
      description: Acquires a lock. While it waits, `SocketWaiting` frames report its position.
      type: object
      properties:
        <<: *acquire
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        wait_ms: {type: integer, format: int64, minimum: 0, maximum: 86400000}
      required: [id, do, key]
      additionalProperties: false
    RenewRequest:
      description: Renews the lease of a lock.
      type: object
      properties:
        <<: *release
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        do: {const: renew}
      required: [id, do, key, fence]
      additionalProperties: false
    ReleaseRequest:
      description: Releases a lock, or breaks it.
      type: object
      properties:
        <<: *release
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        break: {type: boolean, description: "Ends all grants and any lock delay, whoever holds the lock. With `fence`, it ends only that grant."}
      required: [id, do, key]
      anyOf: [{required: [fence]}, {required: [break]}]
      additionalProperties: false
    CancelRequest:
      description: Ends the wait of an earlier `acquire`.
      type: object
      properties:
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        do: {const: cancel}
        request: {$ref: "#/components/schemas/RequestID"}
      required: [id, do, request]
      additionalProperties: false
    LocksRequest:
      description: Reads a page of locks, or the lock of one key.
      type: object
      properties:
        <<: *page
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        do: {const: locks}
        store: {$ref: "#/components/schemas/Store"}
        key: {$ref: "#/components/schemas/Key"}
        prefix: {type: string, description: "Matches `<store>/<key>`. It cannot be combined with `store`."}
      required: [id, do]
      additionalProperties: false
    ValidateRequest:
      description: Checks whether a fence belongs to a current grant.
      type: object
      properties:
        <<: *release
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        do: {const: validate}
        consistency: *consistency
        min_rev: {$ref: "#/components/schemas/Rev"}
      required: [id, do, key, fence]
      additionalProperties: false
    PeersRequest:
      description: Reads a page of peers.
      type: object
      properties:
        <<: *page
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        do: {const: peers}
      required: [id, do]
      additionalProperties: false
    SendRequest:
      description: Sends a message.
      type: object
      properties:
        <<: *send
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        session: {$ref: "#/components/schemas/WriteSession"}
        ephemeral: {type: boolean, description: "Deliver the message at most once, without logging it."}
      required: [id, do, topic, data]
      additionalProperties: false
    MessagesRequest:
      description: Reads the last kept messages of a topic that precede an id, oldest first.
      type: object
      properties:
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        do: {const: messages}
        topic: {$ref: "#/components/schemas/Key"}
        before: {type: string, description: "The id of a message, such as the `next` of the previous page. Default: `end`."}
        limit: {type: integer, format: int64, minimum: 1, maximum: 1000}
        consistency: *consistency
        min_rev: {$ref: "#/components/schemas/Rev"}
      required: [id, do, topic]
      additionalProperties: false
    DeleteMessageRequest:
      description: Deletes a kept message.
      type: object
      properties:
        <<: *deleteMessage
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        session: {$ref: "#/components/schemas/WriteSession"}
      required: [id, do, topic, message]
      additionalProperties: false
    SetSelfRequest:
      description: Changes what others see of this peer. An empty string clears a field.
      type: object
      properties:
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        do: {const: set_self}
        name: {$ref: "#/components/schemas/Label"}
        ref: {$ref: "#/components/schemas/Label"}
        data: {$ref: "#/components/schemas/Value"}
      required: [id, do]
      anyOf: [{required: [name]}, {required: [ref]}, {required: [data]}]
      additionalProperties: false
    RemovePeerRequest:
      description: Removes a peer from the room.
      type: object
      properties:
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        session: {$ref: "#/components/schemas/WriteSession"}
        do: {const: remove_peer}
        peer: {$ref: "#/components/schemas/ID"}
        bar: {type: boolean, description: "Ban the user of the peer. Default: true."}
      required: [id, do, peer]
      additionalProperties: false
    SetRoleRequest:
      description: Gives a peer another role.
      type: object
      properties:
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        session: {$ref: "#/components/schemas/WriteSession"}
        do: {const: set_role}
        peer: {$ref: "#/components/schemas/ID"}
        role: {type: string}
      required: [id, do, peer, role]
      additionalProperties: false
    EndRequest:
      description: Ends the session and deletes its data. The server responds and then closes a peer's socket with 4103.
      type: object
      properties:
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        session: {$ref: "#/components/schemas/WriteSession"}
        do: {const: end}
      required: [id, do]
      additionalProperties: false
    LeaveRequest:
      description: Leaves the room. The server responds and then closes the socket with 1000.
      type: object
      properties:
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        do: {const: leave}
      required: [id, do]
      additionalProperties: false
    PingRequest:
      description: Checks the connection.
      type: object
      properties:
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        do: {const: ping}
      required: [id, do]
      additionalProperties: false
    AuthRequest:
      description: Gives this peer the role and variables of a new token of the same user.
      type: object
      properties:
        id: {$ref: "#/components/schemas/RequestID"}
        floor: {$ref: "#/components/schemas/Floor"}
        wait_floor: {$ref: "#/components/schemas/WaitFloor"}
        do: {const: auth}
        token: {type: string}
      required: [id, do, token]
      additionalProperties: false

    Welcome:
      type: object
      properties:
        v: {const: 1}
        features: {type: array, items: {type: string}}
        session: {oneOf: [{$ref: "#/components/schemas/ID"}, {type: "null"}], description: Null if an observed room has no session.}
        peer: {$ref: "#/components/schemas/ID", description: "Absent for an observer."}
        resume_key: {type: string, description: The secret with which a later connection resumes this peer.}
        rev: {$ref: "#/components/schemas/Rev"}
        now: {$ref: "#/components/schemas/Time"}
        node: {type: string}
        peer_resumed: {type: boolean}
        stream_resumed: {type: boolean}
        limits: {$ref: "#/components/schemas/Limits"}
        grace_ms: {$ref: "#/components/schemas/Millis"}
        ping_ms: {$ref: "#/components/schemas/Millis"}
        window: {type: integer, format: int64, description: How many requests may be in flight.}
        max_writes: {type: integer, format: int64, description: "How many items the request `writes` may have. A node without this field lacks that request."}
        ignored: {type: array, items: {type: string}, description: The unknown fields of the request.}
        options: {type: array, items: {type: string, enum: [deltas, interval_ms, own_locks, peer_count]}, description: The options of the request that are in effect.}
        rights: {$ref: "#/components/schemas/Rights"}
      required: [v, features, session, rev, now, node, peer_resumed, stream_resumed, ping_ms, window]
    Rights:
      description: >-
        The rules of the caller's role, with its variables filled in, as a hint for a page. They have no `value` or quotas,
        and no condition on a key that the caller may not read, or may write. A server without tokens sends none.
      type: object
      properties:
        role: {type: string}
        allow:
          description: The rules by action. An action that is missing is not allowed.
          type: object
          additionalProperties:
            type: array
            items:
              type: object
              properties:
                store: {type: string, description: "A pattern of stores. If it is absent, the rule is for the default store."}
                name: {type: string, description: "A pattern of keys, topics or roles. If it is absent, all of them match."}
                while: {type: object, additionalProperties: true, description: The values that keys of the same store must have.}
      required: [role, allow]
    Empty: {type: object, additionalProperties: false}
    GetResult:
      type: object
      properties:
        entry: {oneOf: [{$ref: "#/components/schemas/Entry"}, {type: "null"}]}
        rev: {$ref: "#/components/schemas/Rev"}
      required: [entry, rev]
    ListResult:
      type: object
      properties:
        entries: {type: array, items: {$ref: "#/components/schemas/Entry"}}
        next: {type: string}
        rev: {$ref: "#/components/schemas/Rev"}
      required: [entries, rev]
    AcquireResult:
      type: object
      properties:
        fence: {$ref: "#/components/schemas/Fence"}
        expires_in_ms: {$ref: "#/components/schemas/Millis", description: "Absent for a lock without a TTL."}
      required: [fence]
    RenewResult:
      type: object
      properties:
        expires_in_ms: {$ref: "#/components/schemas/Millis", description: "Absent for a lock without a TTL."}
    LocksResult:
      type: object
      properties:
        locks: {type: array, items: {$ref: "#/components/schemas/Lock"}}
        next: {type: string}
        rev: {$ref: "#/components/schemas/Rev"}
      required: [locks, rev]
    ValidateResult:
      type: object
      properties:
        valid: {type: boolean}
        reason: {type: string, description: "`released`, `expired` or `broken`, if the node still knows."}
        rev: {$ref: "#/components/schemas/Rev"}
      required: [valid, rev]
    PeersResult:
      type: object
      properties:
        peers: {type: array, items: {$ref: "#/components/schemas/Peer"}}
        next: {type: string}
        rev: {$ref: "#/components/schemas/Rev"}
      required: [peers, rev]
    Pong:
      type: object
      properties:
        rev: {$ref: "#/components/schemas/Rev"}
        now: {$ref: "#/components/schemas/Time"}
      required: [rev, now]
    AuthResult:
      type: object
      properties:
        role: {type: string}
      required: [role]

    Totals:
      type: object
      properties: &totals
        rooms: {type: integer, format: int64}
        bytes: {type: integer, format: int64, description: "The approximate memory for keys, values, peers, locks and the responses that are kept for retries."}
        peers: {type: integer, format: int64}
      required: [rooms, bytes, peers]
    ClusterLimits:
      description: The limits on all rooms together. 0 means no limit.
      type: object
      properties:
        <<: *totals
        used: {$ref: "#/components/schemas/Totals"}
        lasting:
          description: The limits `lasting_rooms` and `lasting_bytes` on all persistent rooms together, and their usage.
          type: object
          properties:
            rooms: {type: integer, format: int64}
            bytes: {type: integer, format: int64}
            used_rooms: {type: integer, format: int64}
            used_bytes: {type: integer, format: int64}
          required: [rooms, bytes, used_rooms, used_bytes]
      required: [rooms, bytes, peers, used]
    LogLevel:
      type: object
      properties:
        level: {type: string, enum: [debug, info, warn, error]}
      required: [level]
      additionalProperties: false
    WebhookSettings:
      type: object
      properties: &webhookSettings
        url: {type: string, maxLength: 2048, description: "An HTTPS URL. Plain HTTP is allowed only to loopback, or with `allow_http`."}
        key: {type: string, description: "The id of a key in the keys file, whose secret begins with `whsec_`."}
        rooms: {$ref: "#/components/schemas/Pattern", description: "Default: `*`."}
        events: {type: array, minItems: 1, items: {$ref: "#/components/schemas/WebhookType"}, description: "Default: `session.ended`."}
        stores: {type: array, minItems: 1, maxItems: 100, items: {$ref: "#/components/schemas/Store"}}
        watch: {type: array, minItems: 1, maxItems: 16, items: {$ref: "#/components/schemas/Pattern"}, description: The keys of `key.ended`.}
        max_bytes: {type: integer, format: int64, minimum: 65536, description: "The size of the outbox. When it is full, the deliveries of its largest user are dropped first."}
        max_body:
          type: integer
          format: int64
          minimum: 4096
          maximum: 4194304
          description: A larger delivery is sent with `state_url` in place of its state. The default is 262144.
        allow_http: {type: boolean}
      required: [url, key]
    WebhookType: {type: string, enum: [session.started, session.changed, session.empty, session.ended, key.ended]}
    Webhook:
      type: object
      properties:
        <<: *webhookSettings
        name: {type: string}
        rev: {$ref: "#/components/schemas/Rev"}
        paused: {type: boolean}
        waiting: {type: integer, format: int64}
        failing: {type: integer, format: int64, description: How many pending deliveries have failed at their last attempt. Absent if the leader knows of none or does not respond.}
        waiting_since: {type: string, format: date-time}
        bytes: {type: integer, format: int64}
        limit_bytes: {type: integer, format: int64}
        delivered: {type: integer, format: int64}
        dropped:
          type: object
          properties:
            full: {type: integer, format: int64}
            too_large: {type: integer, format: int64, description: Deliveries that were sent without their state.}
            expired: {type: integer, format: int64}
            gone: {type: integer, format: int64, description: Deliveries to which the receiver responded with 410.}
            evicted: {type: integer, format: int64, description: Completed deliveries whose `state_url` expired early.}
            at: {type: string, format: date-time, description: The time of the last drop.}
          required: [full, too_large, expired, gone]
        last: {$ref: "#/components/schemas/WebhookAnswer"}
        warning: {type: string, description: Present if the webhook receives no events for its persistent rooms until they end.}
        next:
          type: array
          items:
            type: object
            properties:
              id: {type: string}
              type: {$ref: "#/components/schemas/WebhookType"}
              room: {type: string}
              session: {type: string}
              at: {type: string, format: date-time}
              attempts: {type: integer, format: int64, description: The failed attempts of the current leader.}
              last: {$ref: "#/components/schemas/WebhookAnswer"}
            required: [id, type, room, session, at]
      required: [name, url, key, rooms, events, rev, paused, waiting, bytes, limit_bytes, delivered, dropped]
    WebhookAnswer:
      type: object
      properties:
        at: {type: string, format: date-time}
        ok: {type: boolean}
        status: {type: integer, format: int64}
        error: {type: string, description: Why there is no status.}
      required: [at, ok]
    WebhookEvent:
      description: The body of a webhook delivery.
      type: object
      properties:
        type: {$ref: "#/components/schemas/WebhookType"}
        timestamp: {type: string, format: date-time}
        test: {type: boolean, const: true, description: Marks a test delivery.}
        data:
          type: object
          properties:
            room: {type: string}
            session: {type: string}
            rev: {$ref: "#/components/schemas/Rev"}
            started_at: {type: string, format: date-time}
            ended_at: {type: string, format: date-time}
            reason: {type: string, enum: [empty, idle, ended]}
            peers: {type: integer, format: int64, description: The number of peers that have joined.}
            users:
              type: array
              items:
                type: object
                properties:
                  user: {type: string}
                  name: {type: string}
                  first_at: {type: string, format: date-time}
                  last_at: {type: string, format: date-time}
                required: [user, first_at, last_at]
            more_users: {type: boolean, const: true}
            ended:
              description: The watched keys of a `key.ended`. `stores` is then the state just before `rev`.
              type: array
              items:
                type: object
                properties:
                  store: {type: string}
                  key: {type: string}
                  reason: {type: string, enum: [expired, deleted, changed, replaced, unbound, session]}
                required: [store, key, reason]
            stores:
              description: The entries by store and key.
              type: object
              additionalProperties: {type: object, additionalProperties: {$ref: "#/components/schemas/Entry"}}
            state_url: {type: string, description: Replaces `users` and `stores` if they are too large.}
            restored: {type: boolean, description: The session was restored from a backup or by a recovery.}
            state_lost: {type: boolean, const: true, description: "The state was larger than the webhook's outbox, and is lost."}
          required: [room, session, rev, started_at]
      required: [type, timestamp, data]
    Cluster:
      type: object
      properties:
        cluster: {type: string}
        id: {type: string, description: The node that sent this response.}
        leader: {type: [string, "null"]}
        term: {type: integer, format: int64}
        config_index: {type: integer, format: int64}
        applied: {type: integer, format: int64}
        commit: {type: integer, format: int64}
        rev: {$ref: "#/components/schemas/Rev"}
        upgrade:
          description: Rules that the responding node supports, and that are not in effect yet.
          type: object
          properties:
            rules: {type: integer, format: int64}
            waiting: {type: array, items: {type: string}, description: Members that last ran an earlier version.}
            blocks_writes: {type: boolean, description: The cluster takes no writes until these rules begin.}
            begins: {type: string, format: date-time, description: When the rules take effect. It is absent while some members have not been upgraded.}
          required: [rules]
        webhooks:
          description: The webhooks that need an operator's attention. It is absent if there are none.
          type: array
          items: {type: object, properties: {name: {type: string}, problem: {type: string}}, required: [name, problem]}
        keys:
          type: array
          description: The keys with which this node verifies tokens.
          items:
            type: object
            properties:
              id: {type: string}
              operator: {type: boolean, description: It may sign operators' tokens.}
              leaked: {type: boolean, description: It was revoked for good.}
            required: [id]
        warnings:
          description: >-
            Problems that need an operator's attention although the cluster works, such as a missing policy. It is
            absent if there are none.
          type: array
          items: {type: string}
        advice:
          description: >-
            With `advice`, what is wrong and what to do, as a list of paragraphs that consist of lines. It is absent if
            the cluster is healthy.
          type: array
          items: {type: array, items: {type: string}}
        failure_tolerance:
          description: How many more voters may fail. Null without a leader.
          type: [integer, "null"]
        members:
          type: array
          items:
            type: object
            properties:
              id: {type: string}
              peer_addr: {type: string}
              http_addr: {type: string}
              voter: {type: boolean}
              leader: {type: boolean}
              applied: {type: integer, format: int64}
              lag: {type: integer, format: int64, description: The number of log entries by which the member lags behind the leader.}
              last_contact_ms:
                description: >-
                  The time since the member's last report. If `applied` is 0, the present leader may have had none, and
                  the member can have been silent for longer.
                $ref: "#/components/schemas/Millis"
              disk_ms: {type: number}
              version: {type: string}
              healthy: {type: boolean}
              reach:
                description: Whether the responding node can reach this member.
                type: string
                enum: [reachable, catching up, refused, timeout, another node answers, error]
              reach_error: {type: string, description: What went wrong.}
              slow_ms: {type: integer, format: int64, description: "How late the member's timers fire, if it is starved of CPU time."}
              stopping: {type: boolean, description: "The member is shutting down, but still serving."}
              newcomer: {type: string, description: The peer address of a new machine that is waiting to replace this member.}
              last_backup: {type: string, format: date-time, description: When the member last completed a scheduled backup.}
              differs:
                description: >-
                  A comma-separated list of the member's settings that should be equal on all members, but differ.
                type: string
                examples: ["auth,keys,profile,profiles"]
              safe_to_stop:
                description: >-
                  Whether the cluster stays available if only this member is stopped now. It is null without a leader.
                type: [boolean, "null"]
            required:
              - id
              - peer_addr
              - http_addr
              - voter
              - leader
              - applied
              - lag
              - last_contact_ms
              - disk_ms
              - version
              - healthy
              - reach
              - safe_to_stop
      required: [cluster, id, leader, term, config_index, applied, commit, rev, failure_tolerance, members]
