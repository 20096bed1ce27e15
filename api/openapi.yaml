# The HTTP and WebSocket interface of Conclave, as GET /openapi.json serves it (openapi.go). It is
# written by hand, to be read, and held to the truth by openapi_test.go: every route of
# routes.go is here and the reverse, and what the tests of this package send and get
# fits. Sets of answers that many routes share stand under x-answers, which is not
# served. A GET answers HEAD too, streams and /metrics excepted.
openapi: 3.1.0
info:
  title: Conclave
  version: "1"
  summary: A strongly consistent session store for realtime rooms.
  description: |
    Everyone in a room shares its state: keys and values in stores, locks, peers, messages. Any node answers any request.

    **Numbers.** Revisions, versions and fences are integers below 2^53. Durations are integers in milliseconds, in members and
    parameters that end in `_ms`. Times are RFC 3339 with milliseconds, in UTC.

    **Names.** In a path each name is one percent-encoded segment: the key `a/b` is `a%2Fb`.

    **Form.** Query parameters and members of bodies that are not described here are refused with `bad_request`, and so is a
    parameter that stands there twice unless it is a list. Members of answers that a client does not know are to be ignored. A
    method that a route does not have is answered with 405 and `bad_request`. Bodies have at most 2 MiB.

    **Errors** are problems (RFC 9457) with a `code` from a closed list, and `retry`: whether asking again can help.

    **Features.** What is newer than version 1 may be used when `GET /v1` lists it under `features`.
  license: {name: Apache 2.0, identifier: Apache-2.0}
servers:
  - {url: /, description: This node}
security:
  - {}
  - token: []
tags:
  - {name: server, description: "The node and its health."}
  - {name: rooms, description: "A room has a session from the first join, or PUT, until it ends. Everything below a room belongs to that session."}
  - {name: stores, description: "Stores of keys and values."}
  - {name: keys, description: "One key of a store."}
  - {name: transactions, description: "Several operations at one revision, or none."}
  - {name: locks, description: "Leases on keys. A locked key is written only with the fence of the lock, by its owner."}
  - {name: peers, description: "Who is in the room."}
  - {name: messages, description: "Broadcasts, ordered with the changes of the state."}
  - {name: streams, description: "What happens, as it happens."}
  - {name: policy, description: "What each role may do, for operators."}
  - {name: webhooks, description: "What the servers tell an app's backend, and what LiveKit tells them."}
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
  keyed: &keyed # of keys, which may be locked or other than expected
    <<: *write
    "412": {$ref: "#/components/responses/Failed"}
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
    "200": {$ref: "#/components/responses/Cluster"}

paths:
  /v1:
    get:
      operationId: getServer
      tags: [server]
      summary: What this server is
      responses:
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/RateLimited"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "200":
          description: The server.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Server"}}}
  /livez:
    get:
      operationId: getLive
      tags: [server]
      summary: Whether the process answers
      responses:
        "403": {$ref: "#/components/responses/Forbidden"}
        "200":
          description: It does.
          content:
            application/json:
              schema: {type: object, properties: {live: {const: true}}, required: [live]}
  /readyz:
    get:
      operationId: getReady
      tags: [server]
      summary: Whether to send clients here
      responses:
        "403": {$ref: "#/components/responses/Forbidden"}
        "200":
          description: Clients are served.
          content: {application/json: {schema: {$ref: "#/components/schemas/Ready"}}}
        "503":
          description: They are not, for these reasons.
          content: {application/json: {schema: {$ref: "#/components/schemas/Ready"}}}
  /metrics:
    get:
      operationId: getMetrics
      tags: [server]
      summary: Metrics for Prometheus
      responses:
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/RateLimited"}
        "200":
          description: The text format of Prometheus. Labels hold routes and codes, never names of rooms or keys.
          content: {text/plain: {schema: {type: string}}}
  /debug/pprof/{name}:
    get:
      operationId: getProfile
      tags: [server]
      summary: A profile of this node's process, for `go tool pprof`
      description: A node records one at a time.
      parameters:
        - name: name
          in: path
          required: true
          description: "`profile` is that of the processor. `trace` is for `go tool trace`."
          schema: {enum: [allocs, goroutine, heap, mutex, profile, threadcreate, trace]}
        - name: seconds
          in: query
          description: How long to record; at most 10 for `trace`. Without it, `profile` takes 30 seconds, `trace` one, and the others have all since the start.
          schema: {type: integer, minimum: 1, maximum: 60}
        - name: debug
          in: query
          description: 1 and 2 give text.
          schema: {type: integer, minimum: 0, maximum: 2}
        - name: gc
          in: query
          description: With 1, `heap` collects the garbage first.
          schema: {type: integer, minimum: 0, maximum: 1}
      responses:
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "200":
          description: The profile.
          content: {application/octet-stream: {}, text/plain: {schema: {type: string}}}
  /v1/log-level:
    get:
      operationId: getLogLevel
      tags: [server]
      summary: The level of this node's log
      responses: &logLevel
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "500": {$ref: "#/components/responses/Internal"}
        "200":
          description: The level as it is now.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/LogLevel"}}}
    put:
      operationId: putLogLevel
      tags: [server]
      summary: Change the level of this node's log
      description: The other nodes keep theirs. After a restart the node has the level of its settings again.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/LogLevel"}}}
      responses: {<<: *logLevel}
  /sdk/client.js:
    get:
      operationId: getClientJS
      tags: [server]
      summary: The client for web pages of every origin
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
      summary: This document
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
      summary: A page that links to the console and the manual
      responses:
        "429": {$ref: "#/components/responses/RateLimited"}
        "200":
          description: The page.
          content: {text/html: {schema: {type: string}}}
  /console:
    get:
      operationId: findConsole
      tags: [server]
      summary: Leads to the console
      responses:
        "429": {$ref: "#/components/responses/RateLimited"}
        "302": {description: The console is at `/console/`.}
  /console/:
    get:
      operationId: getConsole
      tags: [server]
      summary: The console, a page for operators
      description: It is on the port for operators, if the node has one. The page has no data, so it needs no token.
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
      summary: A file that the console loads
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
      summary: Who the caller is, and which parts of the API are open to it at this port
      description: It needs no leader, and also takes the secret for monitoring.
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
      summary: Rooms with a live session, by name
      parameters:
        - name: sort
          in: query
          description: Adds `bytes` and `writes` to each room. Sorted by a figure, the greatest first, `after` is not possible.
          schema: {enum: [name, peers, bytes, writes]}
        - name: offset
          in: query
          description: |
            The page begins at this position, and has `total` and the figures. The node sorts its rooms at most every three seconds, for
            all who ask so. A new room may be missing for that long, and a page is shorter if rooms have ended.
          schema: {type: integer, minimum: 0}
        - name: contains
          in: query
          description: Only rooms whose names have this text, in upper or lower case. The pages are those of `offset`.
          schema: {type: string, maxLength: 256}
        - {$ref: "#/components/parameters/prefix"}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/after"}
        - {$ref: "#/components/parameters/consistency"}
        - {$ref: "#/components/parameters/min_rev"}
      responses:
        <<: *any
        "200":
          description: A page of rooms.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Rooms"}}}
  /v1/rooms/{room}:
    parameters: &inRoom
      - {$ref: "#/components/parameters/room"}
      - {$ref: "#/components/parameters/Conclave-Session"}
      - {$ref: "#/components/parameters/Conclave-Peer"}
      - {$ref: "#/components/parameters/Conclave-Peer-Key"}
    get:
      operationId: getRoom
      tags: [rooms]
      summary: The live session of a room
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
      description: |
        `stores` is its first content. Empty stores count for the limit, and if one value is refused, no session is
        opened. Until the first peer joins, the session ends when no lock is held and nothing was written for the idle
        timeout. A room that is open stays as it is, except that `lasting` makes it last.
      parameters:
        - {$ref: "#/components/parameters/Idempotency-Key"}
        - {$ref: "#/components/parameters/Conclave-Audit"}
      requestBody:
        content: {application/json: {schema: {$ref: "#/components/schemas/Open"}}}
      responses:
        <<: *write
        "412": {$ref: "#/components/responses/Failed"}
        "200":
          description: It was open already.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: &opened
            application/json:
              schema:
                anyOf:
                  - {$ref: "#/components/schemas/Room"}
                  - {$ref: "#/components/schemas/RoomOver"}
        "201":
          description: It is open now.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: *opened
    delete:
      operationId: endRoom
      tags: [rooms]
      summary: End the session now
      description: With Conclave-Session, or an Idempotency-Key, a repeat cannot end the next one.
      parameters:
        - {$ref: "#/components/parameters/Idempotency-Key"}
        - {$ref: "#/components/parameters/Conclave-Audit"}
      responses:
        <<: *write
        "200": {$ref: "#/components/responses/Done"}

  /v1/rooms/{room}/history:
    parameters: *inRoom
    get:
      operationId: getHistory
      tags: [rooms]
      summary: Who has changed and deleted keys lately
      description: From the recent events that this node keeps. For servers and operators.
      parameters:
        - name: store
          in: query
          description: Without it all stores count, or the default one if there is a `key`.
          schema: {$ref: "#/components/schemas/Store"}
        - {name: key, in: query, schema: {$ref: "#/components/schemas/Key"}}
        - name: limit
          in: query
          description: A transaction is not cut, so there may be more events.
          schema: {type: integer, minimum: 1, maximum: 1000, default: 100}
        - name: all
          in: query
          description: |
            All events that an observer gets. Those of locks, peers and the session have `by` and `at`, and a lock's the `user` of its owner.
            A put or delete has the `previous` value, if the node still has it.
          schema: {type: boolean}
        - {name: before, in: query, description: Only events before this revision., schema: {type: integer, minimum: 1}}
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
      - {$ref: "#/components/parameters/room"}
      - {$ref: "#/components/parameters/Conclave-Peer"}
      - {$ref: "#/components/parameters/Conclave-Peer-Key"}
    get:
      operationId: listRefusals
      tags: [rooms]
      summary: Writes that were refused recently, and why
      description: From the memory of all nodes, for up to a day. It needs no live session. For servers and operators.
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
      summary: Sessions that have ended recently, or those of a user
      description: From the memory of this node, for up to a day. For servers and operators, in the rooms of their tokens.
      parameters:
        - {name: room, in: query, description: "Only this room: at most 20 sessions, with their users.", schema: {$ref: "#/components/schemas/Key"}}
        - {name: contains, in: query, description: Only rooms whose names contain this text., schema: {$ref: "#/components/schemas/Key"}}
        - {name: user, in: query, description: "Only sessions in which this user is or was, including live ones.", schema: {$ref: "#/components/schemas/Key"}}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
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
      summary: The stores of a session
      parameters: *reads
      responses:
        <<: *read
        "200":
          description: Those that hold entries, and the default one.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Stores"}}}
  /v1/rooms/{room}/stores/{store}:
    parameters: &inStore
      - {$ref: "#/components/parameters/room"}
      - {$ref: "#/components/parameters/store"}
      - {$ref: "#/components/parameters/Conclave-Session"}
      - {$ref: "#/components/parameters/Conclave-Peer"}
      - {$ref: "#/components/parameters/Conclave-Peer-Key"}
    get:
      operationId: listEntries
      tags: [stores]
      summary: Entries of a store, by key
      parameters:
        - {$ref: "#/components/parameters/prefix"}
        - {$ref: "#/components/parameters/limit"}
        - {$ref: "#/components/parameters/after"}
        - {$ref: "#/components/parameters/consistency"}
        - {$ref: "#/components/parameters/min_rev"}
      responses:
        <<: *read
        "200":
          description: A page of entries.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Entries"}}}
    put:
      operationId: replaceStore
      tags: [stores]
      summary: Let a store hold exactly these keys
      description: |
        In one revision. Keys whose values are equal already are left alone. A locked key that would change is refused with `locked`
        unless `fences` has its fence.
      parameters:
        - {$ref: "#/components/parameters/Idempotency-Key"}
        - {$ref: "#/components/parameters/Conclave-Audit"}
        - {$ref: "#/components/parameters/owner"}
        - {$ref: "#/components/parameters/open_ms"}
        - name: fences
          in: query
          description: "The fences of locked keys, as JSON: `{\"key\": fence}`."
          content: {application/json: {schema: {$ref: "#/components/schemas/Fences"}}}
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Values"}}}
      responses:
        <<: *keyed
        "200": {$ref: "#/components/responses/Done"}
    patch:
      operationId: mergeStore
      tags: [stores]
      summary: Set some keys of a store and delete others
      parameters:
        - {$ref: "#/components/parameters/Idempotency-Key"}
        - {$ref: "#/components/parameters/Conclave-Audit"}
        - {$ref: "#/components/parameters/owner"}
        - {$ref: "#/components/parameters/open_ms"}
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
              anyOf: [{required: [set]}, {required: [delete]}]
              additionalProperties: false
      responses:
        <<: *keyed
        "200": {$ref: "#/components/responses/Done"}

  /v1/rooms/{room}/stores/{store}/keys/{key}:
    parameters:
      - {$ref: "#/components/parameters/room"}
      - {$ref: "#/components/parameters/store"}
      - {$ref: "#/components/parameters/key"}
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
          description: Entity tags, separated by commas; 304 when the entry's revision is among them.
          schema: {type: string}
      responses:
        <<: *read
        "200":
          description: The entry, or with `raw` the bytes of its value.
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
          description: The entry is still the one that If-None-Match names.
          headers: *entryHeaders
    put:
      operationId: putKey
      tags: [keys]
      summary: Write a key
      description: Without `ttl_ms` and `bind` the entry has none, even if it had.
      parameters: &keyWrite
        - {$ref: "#/components/parameters/Idempotency-Key"}
        - {$ref: "#/components/parameters/Conclave-Audit"}
        - {$ref: "#/components/parameters/If-Match"}
        - {$ref: "#/components/parameters/If-None-Match"}
        - {$ref: "#/components/parameters/if_version"}
        - {$ref: "#/components/parameters/fence"}
        - {$ref: "#/components/parameters/owner"}
        - {$ref: "#/components/parameters/open_ms"}
        - {$ref: "#/components/parameters/ttl_ms"}
        - {$ref: "#/components/parameters/bind"}
      requestBody:
        description: The value. It is kept byte for byte, white space between tokens aside.
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Value"}}}
      responses:
        <<: *keyed
        "200":
          description: The key was changed.
          headers: *entryHeaders
          content: {application/json: {schema: {$ref: "#/components/schemas/Written"}}}
        "201":
          description: The key was not there before.
          headers: *entryHeaders
          content: {application/json: {schema: {$ref: "#/components/schemas/Written"}}}
    patch:
      operationId: patchKey
      tags: [keys]
      summary: Compute a key from what it is
      description: |
        The servers compute the value when they apply the write, so racing updates lose nothing. A write that changes
        nothing makes no revision, and answers with that of the entry. Without `ttl_ms` and `bind` the entry keeps those
        that it has. No Content-Type, or curl's default, counts as `application/json`.
      parameters: *keyWrite
      requestBody:
        required: true
        content:
          application/json:
            schema:
              description: |
                `update`: an array goes to the end of an array, the members of an object into an object, anything else replaces.
                `append`: items for the end of an array, with `unique` those only that it does not have. `remove`: items equal to one of
                these are taken out. `add`: a number is added.
              type: object
              properties:
                update: {$ref: "#/components/schemas/Value"}
                append: {type: array}
                unique: {type: boolean}
                remove: {type: array}
                add: {type: number}
              oneOf: [{required: [update]}, {required: [append]}, {required: [remove]}, {required: [add]}]
              additionalProperties: false
          application/merge-patch+json:
            schema: {description: RFC 7396., $ref: "#/components/schemas/Value"}
          application/json-patch+json:
            schema: {$ref: "#/components/schemas/JSONPatch"}
      responses:
        <<: *computed
        "200":
          description: The key as it is now.
          headers: &computedHeaders
            Conclave-Rev: {$ref: "#/components/headers/Rev"}
            ETag:
              description: The entry's revision in quotation marks. Absent when there is no entry, as after a `remove` from nothing.
              schema: {$ref: "#/components/schemas/Tag"}
          content: {application/json: {schema: {$ref: "#/components/schemas/Computed"}}}
        "201":
          description: The key, which was not there before.
          headers: *computedHeaders
          content: {application/json: {schema: {$ref: "#/components/schemas/Computed"}}}
        "415":
          description: "`bad_request`: the body has another type."
          headers: {Accept-Patch: {description: The types of a patch., required: true, schema: {type: string}}}
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
    delete:
      operationId: deleteKey
      tags: [keys]
      summary: Delete a key
      description: That it is not there is no error.
      parameters:
        - {$ref: "#/components/parameters/Idempotency-Key"}
        - {$ref: "#/components/parameters/Conclave-Audit"}
        - {$ref: "#/components/parameters/If-Match"}
        - {$ref: "#/components/parameters/If-None-Match"}
        - {$ref: "#/components/parameters/if_version"}
        - {$ref: "#/components/parameters/fence"}
        - {$ref: "#/components/parameters/owner"}
        - {$ref: "#/components/parameters/open_ms"}
      responses:
        <<: *keyed
        "200":
          description: The key is not there.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Deleted"}}}

  /v1/rooms/{room}/txn:
    parameters: *inRoom
    post:
      operationId: transact
      tags: [transactions]
      summary: Run a transaction
      description: If all conditions hold, `then` runs, otherwise `else`. Its operations are applied at one revision, or none is.
      parameters:
        - {$ref: "#/components/parameters/Idempotency-Key"}
        - {$ref: "#/components/parameters/Conclave-Audit"}
        - {$ref: "#/components/parameters/owner"}
        - {$ref: "#/components/parameters/open_ms"}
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
      summary: Locks that somebody holds or wants
      description: Sorted by store and key. For `prefix` and `after` a lock's name is `<store>/<key>`.
      parameters:
        - {name: who, in: query, description: Say who the owners are. For servers and operators., schema: {type: boolean}}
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
      - {$ref: "#/components/parameters/room"}
      - {$ref: "#/components/parameters/store"}
      - {$ref: "#/components/parameters/key"}
      - {$ref: "#/components/parameters/Conclave-Session"}
      - {$ref: "#/components/parameters/Conclave-Peer"}
      - {$ref: "#/components/parameters/Conclave-Peer-Key"}
    get:
      operationId: getLock
      tags: [locks]
      summary: A lock, or whether a fence is current
      parameters:
        - {$ref: "#/components/parameters/fence"}
        - {$ref: "#/components/parameters/owner"}
        - {$ref: "#/components/parameters/consistency"}
        - {$ref: "#/components/parameters/min_rev"}
      responses:
        <<: *read
        "200":
          description: The lock; with `fence`, whether that is a current grant (and that `owner`'s).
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
        Waits in the queue for up to `wait_ms`. With 0, the answer is `locked` if the lock is held. If the connection
        ends before the answer, the place or the grant is lost. After a wait, renew at once. A holder that acquires
        again gets the same fence, and renews.

        A repeat with the same Idempotency-Key has the same owner, and takes over the place or renews the grant. If the
        place is lost, it queues again. If the grant is over, it gets `not_holder`.
      parameters:
        - {$ref: "#/components/parameters/Idempotency-Key"}
        - {$ref: "#/components/parameters/Conclave-Audit"}
        - {$ref: "#/components/parameters/open_ms"}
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
      description: The lease counts anew from now. Nothing is logged.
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
        "200": {$ref: "#/components/responses/Left"}
    delete:
      operationId: releaseLock
      tags: [locks]
      summary: Release a lock, or break it
      parameters:
        - {$ref: "#/components/parameters/Idempotency-Key"}
        - {$ref: "#/components/parameters/Conclave-Audit"}
        - {$ref: "#/components/parameters/fence"}
        - {$ref: "#/components/parameters/owner"}
        - name: break
          in: query
          description: End all grants and a delay, whoever holds the lock. With `fence`, end only that grant.
          allowEmptyValue: true
          schema: {$ref: "#/components/schemas/Flag"}
      responses:
        <<: *write
        "409": {$ref: "#/components/responses/Refused"}
        "200": {$ref: "#/components/responses/Done"}

  /v1/rooms/{room}/peers:
    parameters: *inRoom
    get:
      operationId: listPeers
      tags: [peers]
      summary: Peers of a room, by id
      parameters:
        - &whichNode {name: who, in: query, description: Add the `node` of a peer. For servers and operators., schema: {type: boolean}}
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
      summary: Join without a socket
      description: Starts a session if the room has none. The peer leaves when its TTL has passed without a sign of life.
      parameters:
        - {$ref: "#/components/parameters/Idempotency-Key"}
        - {$ref: "#/components/parameters/Conclave-Audit"}
        - {$ref: "#/components/parameters/open_ms"}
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
                ttl_ms: {type: integer, minimum: 1, maximum: 86400000}
              required: [ttl_ms]
              additionalProperties: false
      responses:
        <<: *write
        "201":
          description: The peer, and the key with which to act as it.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Joined"}}}
  /v1/rooms/{room}/peers/{peer}:
    parameters: &ofPeer
      - {$ref: "#/components/parameters/room"}
      - {$ref: "#/components/parameters/peer"}
      - {$ref: "#/components/parameters/Conclave-Session"}
      - {$ref: "#/components/parameters/Conclave-Peer"}
      - {$ref: "#/components/parameters/Conclave-Peer-Key"}
    get:
      operationId: getPeer
      tags: [peers]
      summary: A peer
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
      summary: Change what others see of a peer
      description: A request with Conclave-Peer may change only that peer, and not its `role`.
      parameters:
        - {$ref: "#/components/parameters/Idempotency-Key"}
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
        "200": {$ref: "#/components/responses/Done"}
    delete:
      operationId: removePeer
      tags: [peers]
      summary: Leave, or remove somebody
      description: The user of a removed peer's token is barred until the session ends; in a lasting room for 24 hours.
      parameters:
        - name: bar
          in: query
          description: "`false` only disconnects: the user may come back at once."
          schema: {$ref: "#/components/schemas/Flag"}
        - {$ref: "#/components/parameters/Idempotency-Key"}
        - {$ref: "#/components/parameters/Conclave-Audit"}
      responses:
        <<: *write
        "200": {$ref: "#/components/responses/Done"}
  /v1/rooms/{room}/peers/{peer}/alive:
    parameters: *ofPeer
    put:
      operationId: keepPeer
      tags: [peers]
      summary: A sign of life of a peer without a socket
      description: |
        Its TTL counts anew from now. Nothing is logged. A detached peer gets `not_found`. A request with Conclave-Peer
        may keep only that peer alive.
      responses:
        <<: *read
        "200": {$ref: "#/components/responses/Left"}
  /v1/rooms/{room}/barred/{user}:
    parameters:
      - {$ref: "#/components/parameters/room"}
      - {name: user, in: path, required: true, schema: {$ref: "#/components/schemas/Key"}}
      - {$ref: "#/components/parameters/Conclave-Session"}
      - {$ref: "#/components/parameters/Conclave-Peer"}
      - {$ref: "#/components/parameters/Conclave-Peer-Key"}
    delete:
      operationId: admitUser
      tags: [peers]
      summary: Let a removed user come back
      parameters:
        - {$ref: "#/components/parameters/Idempotency-Key"}
        - {$ref: "#/components/parameters/Conclave-Audit"}
      responses:
        <<: *write
        "200": {$ref: "#/components/responses/Done"}

  /v1/rooms/{room}/messages:
    parameters: *inRoom
    post:
      operationId: send
      tags: [messages]
      summary: Send a message
      parameters:
        - {$ref: "#/components/parameters/Idempotency-Key"}
        - {$ref: "#/components/parameters/Conclave-Audit"}
        - {$ref: "#/components/parameters/open_ms"}
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Message"}}}
      responses:
        <<: *write
        "200": {$ref: "#/components/responses/Done"}

  /v1/rooms/{room}/messages/{topic}:
    parameters:
      - {$ref: "#/components/parameters/room"}
      - &topicInPath {name: topic, in: path, required: true, schema: {$ref: "#/components/schemas/Key"}}
      - {$ref: "#/components/parameters/Conclave-Session"}
      - {$ref: "#/components/parameters/Conclave-Peer"}
      - {$ref: "#/components/parameters/Conclave-Peer-Key"}
    get:
      operationId: listMessages
      tags: [messages]
      summary: The kept messages of a topic, oldest first
      description: Needs the right `receive` for the topic. `after` is the id of a message.
      parameters:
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
      - {$ref: "#/components/parameters/room"}
      - *topicInPath
      - {name: id, in: path, required: true, schema: {$ref: "#/components/schemas/MessageID"}}
      - {$ref: "#/components/parameters/Conclave-Session"}
      - {$ref: "#/components/parameters/Conclave-Peer"}
      - {$ref: "#/components/parameters/Conclave-Peer-Key"}
    delete:
      operationId: deleteMessage
      tags: [messages]
      summary: Delete a kept message
      description: Needs the right `delete_message` for the topic.
      parameters:
        - {$ref: "#/components/parameters/Idempotency-Key"}
        - {$ref: "#/components/parameters/Conclave-Audit"}
      responses:
        <<: *write
        "200":
          description: The message is gone. `existed` tells whether it was still kept.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Deleted"}}}

  /v1/rooms/{room}/events:
    parameters:
      - {$ref: "#/components/parameters/room"}
      - {$ref: "#/components/parameters/Conclave-Session"}
      - {$ref: "#/components/parameters/Conclave-Peer"}
      - {$ref: "#/components/parameters/Conclave-Peer-Key"}
    get:
      operationId: watchEvents
      tags: [streams]
      summary: Events, as Server-Sent Events
      description: |
        What an observer with this one filter gets: a snapshot, then the events in revision order, now and then a bookmark. Each event
        of the stream has a Frame as its `data`. Its `id`, on events, bookmarks and the last page of a snapshot, is the session and the
        revision from which a request with Last-Event-ID goes on. The stream ends when the node drains or has seen no leader
        for 10 s; come back. With Conclave-Session, the stream is refused if the room has another session.
      parameters:
        - name: key
          in: query
          description: Keys, or prefixes followed by `*`. Without `store` they are those of the store `default`.
          schema: {type: array, items: {$ref: "#/components/schemas/Pattern"}}
        - name: topic
          in: query
          description: Topics of messages, or prefixes followed by `*`.
          schema: {type: array, items: {$ref: "#/components/schemas/Pattern"}}
        - name: type
          in: query
          schema: {type: array, items: {$ref: "#/components/schemas/EventType"}}
        - name: store
          in: query
          schema: {$ref: "#/components/schemas/Store"}
        - {name: kept, in: query, description: Also send the kept messages of these topics., schema: {type: boolean}}
        - name: Last-Event-ID
          in: header
          description: |
            The last `id` that arrived. A revision alone, such as 31, works too. A stream that cannot go on there begins
            with a reset: `compacted`, or `session` if the id is not of the live session.
          schema: {type: string}
        - name: last_event_id
          in: query
          description: The same, for clients that cannot set headers. The header counts first.
          schema: {type: string}
      responses:
        <<: *any
        "404": {$ref: "#/components/responses/NotFound"}
        "410": {$ref: "#/components/responses/SessionEnded"}
        "413": {$ref: "#/components/responses/LimitExceeded"}
        "200":
          description: The stream.
          content: {text/event-stream: {schema: {type: string, contentMediaType: application/json, contentSchema: {$ref: "#/components/schemas/Frame"}}}}
  /v1/rooms/{room}/socket:
    parameters:
      - {$ref: "#/components/parameters/room"}
    get:
      operationId: openSocket
      tags: [streams]
      summary: A WebSocket
      description: |
        Join the room as a peer, or observe it. Each text frame holds one JSON object. The client sends `SocketRequest`s,
        and the server sends `SocketFrame`s. Because browsers cannot see the status of a failed upgrade, the server
        accepts the upgrade and then refuses the caller with a `CloseCode`. Only a request for an unknown host is refused
        before the upgrade.
      parameters:
        - {name: Upgrade, in: header, required: true, schema: {const: websocket}}
        - {name: Sec-WebSocket-Version, in: header, required: true, schema: {const: "13"}}
      responses:
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "500": {$ref: "#/components/responses/Internal"}
        "101": {description: The connection is a WebSocket now.}

  /v1/policy:
    get:
      operationId: getPolicy
      tags: [policy]
      summary: The policy that is set for some rooms, or all policies
      parameters:
        - {$ref: "#/components/parameters/rooms"}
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
      summary: Set the policy of the rooms that fit a pattern
      description: The longest pattern that fits a room decides alone.
      parameters: &changesPolicy
        - {$ref: "#/components/parameters/rooms"}
        - name: If-Match
          in: header
          description: The revision of the present policy.
          schema: {$ref: "#/components/schemas/Tag"}
        - name: If-None-Match
          in: header
          description: Only if no policy is set for exactly these rooms.
          schema: {const: "*"}
      requestBody:
        required: true
        content: {application/json: {schema: {type: object}}}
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
        "200": {$ref: "#/components/responses/Done"}
  /v1/policy/default:
    get:
      operationId: getDefaultPolicy
      tags: [policy]
      summary: The policy of rooms that no pattern fits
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
      summary: What a policy in YAML allows, or in which line it is wrong
      description: It reads the text as `conclave policy set` does, and changes nothing.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                text: {type: string, maxLength: 262144, description: YAML or JSON.}
              required: [text]
              additionalProperties: false
      responses:
        <<: *ofThisNode
        "200":
          description: The answer, also for a text that is no policy.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/PolicyCheck"}}}
  /v1/policy/test:
    post:
      operationId: testPolicy
      tags: [policy]
      summary: Whether somebody may do something in a room now, and by which line
      description: |
        Says who it is by a token, by `as_peer`, or by role, user, peer and variables. `key` is what the action is about: a key, the topic of `send` and
        `receive`, the role of `set_role`.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                token: {type: string}
                as_peer: {type: string, description: "A peer that is in the room, with its present role and variables."}
                role: {type: string}
                user: {type: string}
                peer: {type: string}
                vars: {type: object, additionalProperties: {type: string}}
                room: {$ref: "#/components/schemas/Key"}
                action: {type: string}
                store: {$ref: "#/components/schemas/Store"}
                key: {type: string}
                value: {description: "For `create`, `change` and `claim`: the value that the entry would have."}
              required: [room, action]
              additionalProperties: false
      responses:
        <<: *operators
        "200":
          description: The answer.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/PolicyTest"}}}
  /v1/policy/revoke:
    post:
      operationId: revokeTokens
      tags: [policy]
      summary: Refuse the tokens of a user, or those that a key has signed
      description: Tokens with a later `iat` are accepted, except the LiveKit tokens of a revoked user. LiveKit webhooks that a revoked key has signed are refused. Connections that were made with revoked tokens are closed.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                user: {type: string}
                key: {type: string, description: The id of the key.}
                for_ms: {type: integer, minimum: 1, maximum: 31536000000, default: 86400000}
              additionalProperties: false
      responses:
        <<: *operators
        "413": {$ref: "#/components/responses/LimitExceeded"}
        "504": {$ref: "#/components/responses/UnknownOutcome"}
        "200": {$ref: "#/components/responses/Done"}

  /v1/policy/unrevoke:
    post:
      operationId: unrevokeTokens
      tags: [policy]
      summary: End the revocation of a user or a key
      description: All tokens that have not expired are accepted again, including those from before the revocation. Needs the feature `unrevoke`.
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
      summary: All webhooks, with what waits and the last answers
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
      summary: One webhook, with the hundred oldest deliveries that wait
      parameters: *ofWebhooks
      responses: &webhook
        <<: *operators
        "404": {$ref: "#/components/responses/NotFound"}
        "200": {$ref: "#/components/responses/Webhook"}
    put:
      operationId: putWebhook
      tags: [webhooks]
      summary: Make a webhook, or change its settings
      description: What waits stays, and so does a pause. The node that answers must have the key.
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
      summary: Delete a webhook, with all that waits
      responses:
        <<: *operators
        "404": {$ref: "#/components/responses/NotFound"}
        "504": {$ref: "#/components/responses/UnknownOutcome"}
        "200": {$ref: "#/components/responses/Done"}
  /v1/webhooks/{name}/redeliver:
    parameters: *webhookName
    post:
      operationId: redeliverWebhook
      tags: [webhooks]
      summary: Try all that waits now
      description: In a pause it is refused with `conflict`.
      responses: *changedWebhook
  /v1/webhooks/{name}/pause:
    parameters: *webhookName
    post:
      operationId: pauseWebhook
      tags: [webhooks]
      summary: Let deliveries wait
      responses: *changedWebhook
  /v1/webhooks/{name}/start:
    parameters: *webhookName
    post:
      operationId: startWebhook
      tags: [webhooks]
      summary: End a pause, such as that after a restore
      responses: *changedWebhook
  /v1/webhooks/{name}/test:
    parameters: *webhookName
    post:
      operationId: testWebhook
      tags: [webhooks]
      summary: Send the receiver an example, once
      parameters: *ofWebhooks
      responses:
        <<: *operators
        "404": {$ref: "#/components/responses/NotFound"}
        "200":
          description: How the request has ended, also if it has failed.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/WebhookAnswer"}}}
  /v1/rooms/{room}/results/{id}:
    parameters:
      - $ref: "#/components/parameters/room"
      - {name: id, in: path, required: true, description: The header `webhook-id`., schema: {type: string}}
      - $ref: "#/components/parameters/Conclave-Session"
      - $ref: "#/components/parameters/Conclave-Peer"
      - $ref: "#/components/parameters/Conclave-Peer-Key"
    get:
      operationId: getResult
      tags: [webhooks]
      summary: The whole body of a delivery, for servers and operators
      description: It is there while it waits. If it was sent without its state, it is kept for an hour after that.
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
      summary: Take a webhook of LiveKit
      description: "`Authorization` has LiveKit's token without `Bearer`. An event that changes nothing gets 200, too."
      requestBody:
        required: true
        content:
          application/webhook+json: {schema: {type: object}}
          application/json: {schema: {type: object}}
      responses:
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "413": {$ref: "#/components/responses/LimitExceeded"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "504": {$ref: "#/components/responses/UnknownOutcome"}
        "200": {$ref: "#/components/responses/Done"}

  /v1/cluster:
    get:
      operationId: getCluster
      tags: [cluster]
      summary: The cluster as this node sees it
      description: With or without a leader.
      parameters:
        - {name: advice, in: query, description: Add the sentences of `conclave cluster status`., schema: {type: boolean}}
        - name: consistency
          in: query
          description: While all is well, a status of up to four seconds ago will do. The node then need not ask the others.
          schema: {const: stale}
      responses:
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "500": {$ref: "#/components/responses/Internal"}
        "200": {$ref: "#/components/responses/Cluster"}
  /v1/cluster/charts:
    get:
      operationId: getCharts
      tags: [cluster]
      summary: Writes, latency, sockets and memory of each node in the last hour
      description: It needs no leader, and also takes the secret for monitoring. The figures are up to five seconds old.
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
      summary: The rooms, users and addresses that cause the most load
      description: Of all nodes together. It needs no leader. `POST /v1/policy/revoke` stops a user.
      parameters:
        - {name: sort, in: query, schema: {enum: [writes, bytes, sockets], default: writes}}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 100, default: 10}}
      responses:
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/RateLimited"}
        "500": {$ref: "#/components/responses/Internal"}
        "200":
          description: The heaviest first.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/Top"}}}
  /v1/cluster/limits:
    get:
      operationId: getClusterLimits
      tags: [cluster]
      summary: How much all rooms may hold together, and what they hold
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
          description: The limits as they are now.
          headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
          content: {application/json: {schema: {$ref: "#/components/schemas/ClusterLimits"}}}
    put:
      operationId: putClusterLimits
      tags: [cluster]
      summary: Change how much all rooms may hold together
      description: |
        Limits that the body does not name stay as they are. 0 gives one its default again, which follows the memory of the smallest node.
        What is above a new limit stays, but does not grow.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                rooms: {type: integer, minimum: 0}
                bytes: {type: integer, minimum: 0}
                peers: {type: integer, minimum: 0}
              additionalProperties: false
      responses: {<<: *clusterLimits}
  /v1/cluster/snapshot:
    get:
      operationId: getSnapshot
      tags: [cluster]
      summary: A backup of all rooms
      description: |
        The state at one moment, in a format of its own with a checksum at the end. The cluster goes on meanwhile. If the connection ends
        without the end of the answer, the backup is not whole.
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
          content: {application/octet-stream: {}}
  /v1/cluster/members:
    post:
      operationId: addMember
      tags: [cluster]
      summary: Add a node
      description: |
        It joins without a vote and gets one when it has caught up, unless it is to stay a replica. Under the id of a member with another
        data folder it is refused with `conflict` as long as that member answers (reason `taken`), or may come back (`silent`).
        The request is safe to repeat. It is `unavailable` until the new node answers.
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
                peer_addr: {type: string, minLength: 1, maxLength: 256, description: "Can be left out with `replace` if one node of that id has asked to join."}
                replica: {type: boolean}
                replace: {type: boolean, description: "Take the place of a member that does not answer at once. One that answers keeps it."}
              required: [id]
              anyOf: [{required: [peer_addr]}, {required: [replace], properties: {replace: {const: true}}}]
              additionalProperties: false
      responses: {<<: *member}
  /v1/cluster/members/{id}:
    parameters: &ofMember
      - {$ref: "#/components/parameters/id"}
      - {$ref: "#/components/parameters/If-Config"}
    delete:
      operationId: removeMember
      tags: [cluster]
      summary: Remove a node
      description: What would leave too few healthy voters for a majority is refused without `force`.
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
      summary: What a node tells about itself for a bug report
      description: |
        An archive (`.tar.gz`) with its status, settings without secrets, metrics, profiles and the latest lines of its log. Any node answers
        for all members, also without a leader.
      parameters:
        - {$ref: "#/components/parameters/id"}
        - name: seconds
          in: query
          description: How long to record the profile of the processors.
          schema: {type: integer, minimum: 1, maximum: 60, default: 5}
      responses:
        "400": {$ref: "#/components/responses/BadRequest"}
        "401": {$ref: "#/components/responses/Unauthenticated"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "500": {$ref: "#/components/responses/Internal"}
        "503": {$ref: "#/components/responses/Unavailable"}
        "200":
          description: The archive.
          content: {application/gzip: {}}
  /v1/cluster/members/{id}/promote:
    parameters: *ofMember
    post:
      operationId: promoteMember
      tags: [cluster]
      summary: Give a node a vote
      responses: {<<: *member}
  /v1/cluster/members/{id}/demote:
    parameters: *ofMember
    post:
      operationId: demoteMember
      tags: [cluster]
      summary: Take a node's vote
      responses: {<<: *member}
  /v1/cluster/finish-upgrade:
    post:
      operationId: finishUpgrade
      tags: [cluster]
      summary: Begin the rules of the new version now; after that no node can go back
      responses: {<<: *member}

  /v1/cluster/transfer:
    post:
      operationId: transferLeadership
      tags: [cluster]
      summary: Have another node lead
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
      description: Nobody asks for one under `--auth none`.

  parameters:
    room: {name: room, in: path, required: true, schema: {$ref: "#/components/schemas/Key"}}
    store: {name: store, in: path, required: true, schema: {$ref: "#/components/schemas/Store"}}
    key: {name: key, in: path, required: true, schema: {$ref: "#/components/schemas/Key"}}
    peer: {name: peer, in: path, required: true, schema: {$ref: "#/components/schemas/ID"}}
    id: {name: id, in: path, required: true, description: A node., schema: {$ref: "#/components/schemas/Store"}}

    rooms: {name: rooms, in: query, description: "A room, or a prefix and `*`.", schema: {$ref: "#/components/schemas/Pattern"}}

    prefix: {name: prefix, in: query, description: Only names that start so., schema: {type: string}}
    limit: {name: limit, in: query, description: Items at most., schema: {type: integer, minimum: 1, maximum: 1000, default: 1000}}
    after:
      name: after
      in: query
      description: Only names after this one; the `next` of the page before.
      schema: {type: string}
    consistency:
      name: consistency
      in: query
      description: "`stale` reads what this node has, with or without a leader."
      schema: {enum: [linearizable, stale], default: linearizable}
    min_rev:
      name: min_rev
      in: query
      description: Wait until this node has that revision; `unavailable` when it takes too long.
      schema: {$ref: "#/components/schemas/Rev"}
    raw:
      name: raw
      in: query
      description: Answer the value alone.
      allowEmptyValue: true
      schema: {$ref: "#/components/schemas/Flag"}
    ttl_ms:
      name: ttl_ms
      in: query
      description: The entry goes after this time; up to a year.
      schema: {type: integer, minimum: 1, maximum: 31536000000}
    bind: {name: bind, in: query, description: The entry goes when this peer leaves., schema: {$ref: "#/components/schemas/ID"}}
    if_version: {name: if_version, in: query, description: The entry must have this version; 0 is absent., schema: {$ref: "#/components/schemas/Rev"}}
    fence: {name: fence, in: query, description: The fence of the caller's grant., schema: {$ref: "#/components/schemas/Fence"}}
    owner: {name: owner, in: query, description: The name under which a caller that is no peer owns locks., schema: {$ref: "#/components/schemas/Owner"}}
    open_ms:
      name: open_ms
      in: query
      description: Opens a session with that idle timeout if the room has none.
      schema: {type: integer, minimum: 1, maximum: 86400000}

    Conclave-Session:
      name: Conclave-Session
      in: header
      description: For this session only; `session_ended` when it is over.
      schema: {$ref: "#/components/schemas/ID"}
    Conclave-Peer:
      name: Conclave-Peer
      in: header
      description: Acts as this peer, with its Conclave-Peer-Key.
      schema: {$ref: "#/components/schemas/ID"}
    Conclave-Peer-Key: {name: Conclave-Peer-Key, in: header, description: The peer's `resume_key`., schema: {type: string}}
    Idempotency-Key:
      name: Idempotency-Key
      in: header
      description: |
        Drawn at random. Repeated within ten minutes, in the same session by the same subject, the request is answered as before and
        not applied again; another request under the same key is a `bad_request`.
      schema: {type: string, minLength: 1, maxLength: 128}
    If-Match:
      name: If-Match
      in: header
      description: |
        The entry must have this revision; `*`: it must exist. Send one tag. `W/"12"` and `"12-gzip"` count as `"12"`,
        because proxies that compress change tags.
      schema: {type: string, pattern: '^(\*|(W/)?"[0-9]+(-gzip|-br|-zstd)?")$'}
    If-None-Match: {name: If-None-Match, in: header, description: The entry must not exist., schema: {const: "*"}}
    Conclave-Audit:
      name: Conclave-Audit
      in: header
      description: The change gets a line in the audit log, with this note. For servers and operators.
      schema: {$ref: "#/components/schemas/Key"}
    If-Config:
      name: If-Match
      in: header
      description: The `config_index` that the change was meant for; `*` for any. It is refused if another change came first.
      schema: {type: string, pattern: '^(\*|(W/)?"[0-9]+")$'}

  headers:
    Rev:
      description: Of a write the revision of its change, of a read the revision that it shows.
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
      description: Seconds after which to ask again.
      required: true
      schema: {type: string, pattern: "^[0-9]+$"}

  responses:
    Done:
      description: Done, at this revision.
      headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
      content: {application/json: {schema: {$ref: "#/components/schemas/Done"}}}
    Left:
      description: The time left.
      headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
      content: {application/json: {schema: {$ref: "#/components/schemas/Left"}}}
    Cluster:
      description: The cluster as it is now.
      headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}, ETag: {$ref: "#/components/headers/ConfigTag"}}
      content: {application/json: {schema: {$ref: "#/components/schemas/Cluster"}}}
    Webhook:
      description: The webhook as it is now.
      headers: {Conclave-Rev: {$ref: "#/components/headers/Rev"}}
      content: {application/json: {schema: {$ref: "#/components/schemas/Webhook"}}}
    BadRequest:
      description: "`bad_request`: malformed, unknown, or not supported by this server. The details name the `field`."
      content: {application/problem+json: {schema: {allOf: [{$ref: "#/components/schemas/Problem"}, {properties: {code: {const: bad_request}}}]}}}
    Unauthenticated:
      description: "`unauthenticated`: no token, or none that counts."
      content: {application/problem+json: {schema: {allOf: [{$ref: "#/components/schemas/Problem"}, {properties: {code: {const: unauthenticated}}}]}}}
    Forbidden:
      description: "`forbidden`: the token or the policy does not allow it, a foreign origin, a host that is not this server's, a wrong peer key, acting for another peer."
      content: {application/problem+json: {schema: {allOf: [{$ref: "#/components/schemas/Problem"}, {properties: {code: {const: forbidden}}}]}}}
    NotFound:
      description: "`no_session`: the room has no live session. `not_found`: no such key, store, lock, peer, member."
      content: {application/problem+json: {schema: {allOf: [{$ref: "#/components/schemas/Problem"}, {properties: {code: {enum: [not_found, no_session]}}}]}}}
    Refused:
      description: |
        `not_holder`: the caller does not hold the lock with this fence. `lock_timeout`: the wait is over and no grant can follow. `wrong_type`: the value is of
        another type than the operation is for.
      content: {application/problem+json: {schema: {allOf: [{$ref: "#/components/schemas/Problem"}, {properties: {code: {enum: [not_holder, lock_timeout, wrong_type]}}}]}}}
    SessionEnded:
      description: "`session_ended`: the session that was named is over."
      content: {application/problem+json: {schema: {allOf: [{$ref: "#/components/schemas/Problem"}, {properties: {code: {const: session_ended}}}]}}}
    Failed:
      description: |
        `conflict`: a condition failed; the details say how the entry is now, or which configuration index the cluster has.
        `stale_fence`: the fence is not a current grant, or not the caller's.
      content: {application/problem+json: {schema: {allOf: [{$ref: "#/components/schemas/Problem"}, {properties: {code: {enum: [conflict, stale_fence]}}}]}}}
    LimitExceeded:
      description: "`limit_exceeded`: nothing was changed. The details have the `limit`, its `max`, and the `actual` figure."
      content: {application/problem+json: {schema: {allOf: [{$ref: "#/components/schemas/Problem"}, {properties: {code: {const: limit_exceeded}}}]}}}
    Locked:
      description: "`locked`: the key is locked and no fence was named, or the lock is held and the acquire did not want to wait."
      content: {application/problem+json: {schema: {allOf: [{$ref: "#/components/schemas/Problem"}, {properties: {code: {const: locked}}}]}}}
    RateLimited:
      description: "`rate_limited`: more writes than the session, or the token, allows in a second, or more work than the peer, the token or the room may make, or more bytes of answers than one address may read. The details name the `limit`."
      headers: {Retry-After: {$ref: "#/components/headers/RetryAfter"}}
      content: {application/problem+json: {schema: {allOf: [{$ref: "#/components/schemas/Problem"}, {properties: {code: {const: rate_limited}}}]}}}
    Internal:
      description: "`internal`: a bug; the log has more under the `request_id` of the details."
      content: {application/problem+json: {schema: {allOf: [{$ref: "#/components/schemas/Problem"}, {properties: {code: {const: internal}}}]}}}
    Unavailable:
      description: "`unavailable`: no leader, no quorum, draining. Certainly not applied."
      headers: {Retry-After: {$ref: "#/components/headers/RetryAfter"}}
      content: {application/problem+json: {schema: {allOf: [{$ref: "#/components/schemas/Problem"}, {properties: {code: {const: unavailable}}}]}}}
    UnknownOutcome:
      description: "`unknown_outcome`: perhaps applied. Repeat with the same Idempotency-Key."
      content: {application/problem+json: {schema: {allOf: [{$ref: "#/components/schemas/Problem"}, {properties: {code: {const: unknown_outcome}}}]}}}

  schemas:
    Policy:
      type: object
      properties:
        rooms: {$ref: "#/components/schemas/Pattern"}
        rev: {$ref: "#/components/schemas/Rev"}
        policy: {type: object, description: "Roles and limits; see the guide on access."}
        used:
          description: What its rooms hold. Only `GET` tells it, of a policy with limits.
          type: object
          properties: {rooms: {type: integer}, bytes: {type: integer}, peers: {type: integer}}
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
        policy: {type: object, description: "The policy as it would be stored. Absent if there is a `problem`, like the next two."}
        yaml: {type: string, description: The same as YAML.}
        rules:
          type: array
          items:
            type: object
            properties:
              role: {type: string}
              actions: {type: array, items: {type: string}, description: Several for `write` and `all`.}
              allows: {description: "`true`, a pattern or an object."}
              path: {type: string, description: "As a test names it, such as `roles.guest.write[1]`."}
              line: {type: integer, description: Of the text.}
            required: [role, actions, allows, path, line]
    PolicyRemark:
      type: object
      properties:
        line: {type: integer, description: "Of the text, from 1. With 0 the remark is about the whole text."}
        text: {type: string}
      required: [line, text]
    PolicyTest:
      type: object
      properties:
        allowed: {type: boolean}
        line: {type: string, description: "The line of the policy that allows it, such as `roles.guest.write[1]`."}
        reason: {type: string, description: "Why it is refused, or that only some values are allowed."}
      required: [allowed]
      additionalProperties: false

    Store: {type: string, pattern: '^[A-Za-z0-9._~-]{1,64}$', not: {enum: [".", ".."]}}
    ID: {type: string, description: Of a peer or a session., pattern: '^[A-Za-z0-9._~-]{1,64}$', not: {enum: [".", ".."]}}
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
    Value: {description: "Any JSON value, nested at most 128 deep, without members named twice."}
    Values: {type: object, description: Values by key., maxProperties: 20000, additionalProperties: {$ref: "#/components/schemas/Value"}}
    Rev: {type: integer, format: int64, minimum: 0, maximum: 9007199254740991}
    Fence: {type: integer, format: int64, minimum: 1, maximum: 9007199254740991, description: "The revision at which a lock was granted, or the next numbers if several are granted together."}
    Fences: {type: object, description: Fences of locked keys by key., additionalProperties: {$ref: "#/components/schemas/Fence"}}
    Millis: {type: integer, format: int64, minimum: 0}
    Time: {type: string, pattern: '^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$'}
    Tag: {type: string, pattern: '^"[0-9]+"$'}
    Flag: {description: A bare name is true., enum: ["", "true", "1", "false", "0", true, false, 1, 0]}
    LockTTL: {type: integer, minimum: 1000, maximum: 86400000, description: "Only peers may leave it out. Then the lock lasts as long as the peer."}
    Code:
      description: "The set is closed."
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
      description: RFC 9457. Programs decide by `code` and `retry`; `detail` is for people.
      type: object
      properties:
        type: {const: "about:blank"}
        title: {type: string}
        status: {type: integer}
        detail: {type: string}
        code: {$ref: "#/components/schemas/Code"}
        retry: {$ref: "#/components/schemas/Retry"}
        details: {$ref: "#/components/schemas/Details"}
      required: [type, title, status, detail, code, retry]
    Retry:
      description: "`never`: asking again gives the same. `safe`: certainly not applied. `unknown`: perhaps applied."
      enum: [never, safe, unknown]
    Details:
      type: object
      properties:
        field: {type: string, description: "What is wrong: a member like `then[2].if.rev`, a parameter, a header."}
        feature: {type: string}
        reason: {type: string}
        action: {type: string}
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
        max: {type: integer}
        actual: {type: integer}
        retry_after_ms: {$ref: "#/components/schemas/Millis"}
        index: {type: integer, minimum: 0, description: Which operation of the transaction.}
        request_id: {type: string}
        node: {type: string}

    Server:
      type: object
      properties:
        v: {const: 1, description: The version of the protocol.}
        version: {type: string, description: The version of the program.}
        node: {type: string}
        features: {type: array, items: {type: string}, description: What the cluster can do beyond version 1.}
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
              peers: {type: integer}
              bytes: {type: integer, description: Of its keys and values.}
              writes: {type: integer, description: Its revisions of the last minute.}
              lasting: {type: boolean}
              silence_ms: {type: integer, description: Absent if a lasting session never ends by itself.}
              silent_since: {$ref: "#/components/schemas/Time"}
            required: [room, session, started_at, peers]
        next: {type: string}
        total: {type: integer, description: "With `offset` or `contains`: the rooms of all pages."}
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
              at: {$ref: "#/components/schemas/Time", description: Of the last repetition.}
              count: {type: integer}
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
              reason: {enum: [ended, empty, idle]}
              ended_by: {type: string, description: The user or peer whose request ended the session.}
              user_count: {type: integer}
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
                  description: What became of the session's `session.ended` at one webhook.
                  type: object
                  properties:
                    webhook: {type: string}
                    state: {enum: [waiting, delivered, gone, expired, dropped]}
                    last: {$ref: "#/components/schemas/WebhookAnswer"}
                  required: [webhook, state]
            required: [room, session, started_at]
        more: {type: boolean, description: The limit has cut the list short.}
      required: [sessions]
    History:
      type: object
      properties:
        events: {type: array, items: {$ref: "#/components/schemas/Event"}}
        whole: {type: boolean, description: The node has forgotten no event of this session.}
        next: {type: integer, description: There are more events. Send this as `before`.}
        forgotten: {type: integer, description: "With `all`: the newest revision whose events the node has forgotten."}
      required: [events, whole]
    Caller:
      type: object
      properties:
        tokens: {type: boolean, description: The node checks tokens.}
        user: {type: string}
        role: {type: string}
        expires_at: {$ref: "#/components/schemas/Time", description: "Of the token, if the caller needs it."}
        may:
          description: |
            `monitor`: read the status, the charts and the metrics. `inspect`: see and do everything in the rooms of the token.
            `operate`: manage members and policies.
          type: array
          items: {enum: [monitor, inspect, operate]}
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
              console: {type: string, description: The address of its console.}
              max_sockets: {type: integer}
              max_memory_bytes: {type: integer, description: Absent if it is not known.}
              points:
                description: "One for each minute since the node's start, for at most an hour, oldest first. The last one is of now."
                type: array
                items:
                  type: object
                  properties:
                    at: {$ref: "#/components/schemas/Time"}
                    writes_per_s: {type: number, description: "Commands that the node has applied, from the clients of all nodes."}
                    write_p50_ms: {type: number, description: How long the writes of its own clients took. Absent if there were none.}
                    write_p99_ms: {type: number}
                    sockets: {type: integer, description: Sockets and event streams.}
                    memory_bytes: {type: integer, description: Resident. Absent if the system does not tell.}
                  required: [at, writes_per_s, sockets]
            required: [node, max_sockets, points]
        missing: {type: array, items: {type: string}, description: Members that sent no figures.}
        limits: {$ref: "#/components/schemas/ClusterLimits"}
      required: [nodes, missing, limits]
    Top:
      type: object
      properties:
        rooms: {type: array, items: {$ref: "#/components/schemas/Load"}}
        users: {type: array, items: {$ref: "#/components/schemas/Load"}}
        addresses: {type: array, items: {$ref: "#/components/schemas/Load"}}
        missing: {type: array, items: {type: string}, description: Members that sent no figures.}
      required: [rooms, users, addresses, missing]
    Load:
      type: object
      properties:
        name: {type: string}
        writes: {type: integer, description: "Writes and messages of the last minute, refused ones too."}
        bytes: {type: integer, description: About their size.}
        sockets: {type: integer, description: Sockets and event streams that are open now.}
      required: [name, writes, bytes, sockets]
    Open:
      type: object
      properties:
        profile: {type: string, description: "`standard`, `100ms`, `realtimekit`, `daily`, `large`, or one of the operator's."}
        linger_ms: {type: integer, minimum: 0, maximum: 86400000}
        grace_ms: {type: integer, minimum: 0, maximum: 600000}
        idle_timeout_ms: {type: integer, minimum: 1, maximum: 86400000, default: 300000}
        lasting:
          type: boolean
          description: The session, also a live one, outlasts its peers. Not with `linger_ms` or `idle_timeout_ms`.
        silence_ms:
          type: integer
          minimum: 0
          maximum: 315360000000
          default: 7776000000
          description: With `lasting`, for servers. It ends after so long without use, at least 1000; 0 is never.
        stores: {type: object, propertyNames: {$ref: "#/components/schemas/Store"}, additionalProperties: {$ref: "#/components/schemas/Values"}}
        keep: {$ref: "#/components/schemas/Keep"}
      additionalProperties: false
    Keep:
      description: |
        How many messages each topic keeps for late joiners. A name may end in `*`. It needs the right `open`, also applies
        to a live session, and is ignored for topics that the policy names.
      type: object
      minProperties: 1
      maxProperties: 64
      additionalProperties:
        oneOf:
          - {type: integer, minimum: 1, maximum: 10000}
          - type: object
            properties:
              messages: {type: integer, minimum: 1, maximum: 10000}
              bytes: {type: integer, minimum: 1024, maximum: 1073741824}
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
        silence_ms: {type: integer, description: Absent if a lasting session never ends by itself.}
        silent_since: {$ref: "#/components/schemas/Time"}
        counts:
          type: object
          properties:
            peers: {type: integer}
            stores: {type: integer}
            keys: {type: integer}
            bytes: {type: integer}
            locks: {type: integer}
          required: [peers, stores, keys, bytes, locks]
      required: [room, session, started_at, rev, profile, limits, grace_ms, linger_ms, counts]
    RoomOver:
      description: A session that has ended again meanwhile.
      type: object
      properties:
        room: {$ref: "#/components/schemas/Key"}
        session: {$ref: "#/components/schemas/ID"}
        rev: {$ref: "#/components/schemas/Rev"}
      required: [room, session, rev]
    Limits:
      type: object
      properties:
        value_bytes: {type: integer}
        keys_per_store: {type: integer}
        stores: {type: integer}
        session_bytes: {type: integer}
        peers: {type: integer}
        peer_data_bytes: {type: integer}
        message_bytes: {type: integer}
        locks: {type: integer}
        lock_waiters: {type: integer}
        writes_per_s: {type: integer}
        writes_burst: {type: integer}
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
              keys: {type: integer}
              bytes: {type: integer}
            required: [store, keys, bytes]
      required: [stores]
    By:
      description: The author of a change.
      type: object
      properties:
        kind:
          enum: [peer, server, system]
          description: "`server` is any caller that is not a peer, also a guest over HTTP. Trust `role`, not `kind`."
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
        version: {$ref: "#/components/schemas/Rev", description: "Changes since the key was created: 1, 2, 3 …"}
        rev: {$ref: "#/components/schemas/Rev", description: Of its last change.}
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
      description: A repeated request gets no `value` if the entry was changed since the first answer.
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
      description: RFC 6902.
      type: array
      maxItems: 1000
      items:
        type: object
        properties:
          op: {enum: [add, remove, replace, move, copy, test]}
          path: {type: string}
          from: {type: string}
          value: {$ref: "#/components/schemas/Value"}
        required: [op, path]
        additionalProperties: true

    If:
      description: What must hold of an entry; all that is given.
      type: object
      properties: &condition
        rev: {$ref: "#/components/schemas/Rev"}
        version: {$ref: "#/components/schemas/Rev"}
        absent: {const: true}
        exists: {const: true}
        value: {$ref: "#/components/schemas/Value"}
      minProperties: 1
      additionalProperties: false
    Condition:
      oneOf:
        - type: object
          properties:
            session: {$ref: "#/components/schemas/ID"}
          required: [session]
          additionalProperties: false
        - type: object
          properties:
            <<: *condition
            store: {$ref: "#/components/schemas/Store"}
            key: {$ref: "#/components/schemas/Key"}
            fence: {$ref: "#/components/schemas/Fence"}
          required: [key]
          additionalProperties: false
        - type: object
          description: Holds if exactly `count` keys have the prefix, and none was written after `max_rev`.
          properties:
            store: {$ref: "#/components/schemas/Store"}
            prefix: {type: string}
            count: {type: integer, minimum: 0}
            max_rev: {$ref: "#/components/schemas/Rev"}
          required: [prefix, count, max_rev]
          additionalProperties: false
    Txn:
      type: object
      properties: &txn
        if: {type: array, maxItems: 128, items: {$ref: "#/components/schemas/Condition"}}
        then: {type: array, maxItems: 128, items: {$ref: "#/components/schemas/Operation"}}
        else: {type: array, maxItems: 128, items: {$ref: "#/components/schemas/Operation"}}
      required: [then]
      additionalProperties: false
    Operation:
      description: An operation by its verb; other members are refused.
      oneOf:
        - type: object
          properties: &get
            do: {const: get}
            store: {$ref: "#/components/schemas/Store"}
            key: {$ref: "#/components/schemas/Key"}
          required: [do, key]
          additionalProperties: false
        - type: object
          properties: &put
            <<: &keyOperation
              store: {$ref: "#/components/schemas/Store"}
              key: {$ref: "#/components/schemas/Key"}
              if: {$ref: "#/components/schemas/If"}
              fence: {$ref: "#/components/schemas/Fence"}
              ttl_ms: {type: integer, minimum: 1, maximum: 31536000000}
              bind: {oneOf: [{const: true}, {$ref: "#/components/schemas/ID"}], description: "A peer's id, or true from a peer."}
            do: {enum: [put, update]}
            value: {$ref: "#/components/schemas/Value"}
          required: [do, key, value]
          additionalProperties: false
        - type: object
          properties: &append
            <<: *keyOperation
            do: {const: append}
            values: {type: array}
            unique: {type: boolean}
          required: [do, key, values]
          additionalProperties: false
        - type: object
          properties: &remove
            <<: *keyOperation
            do: {const: remove}
            values: {type: array}
          required: [do, key, values]
          additionalProperties: false
        - type: object
          properties: &add
            <<: *keyOperation
            do: {const: add}
            by: {type: number}
          required: [do, key, by]
          additionalProperties: false
        - type: object
          properties: &patch
            <<: *keyOperation
            do: {const: patch}
            merge: {$ref: "#/components/schemas/Value"}
            ops: {$ref: "#/components/schemas/JSONPatch"}
          required: [do, key]
          oneOf: [{required: [merge]}, {required: [ops]}]
          additionalProperties: false
        - type: object
          properties: &delete
            do: {const: delete}
            store: {$ref: "#/components/schemas/Store"}
            key: {$ref: "#/components/schemas/Key"}
            if: {$ref: "#/components/schemas/If"}
            fence: {$ref: "#/components/schemas/Fence"}
          required: [do, key]
          additionalProperties: false
        - type: object
          properties: &deletePrefix
            do: {const: delete}
            store: {$ref: "#/components/schemas/Store"}
            prefix: {type: string, maxLength: 256}
            fences: {$ref: "#/components/schemas/Fences"}
          required: [do, prefix]
          additionalProperties: false
        - type: object
          properties: &merge
            do: {const: merge}
            store: {$ref: "#/components/schemas/Store"}
            set: {$ref: "#/components/schemas/Values"}
            delete: {type: array, maxItems: 20000, items: {$ref: "#/components/schemas/Key"}}
            fences: {$ref: "#/components/schemas/Fences"}
          required: [do]
          anyOf: [{required: [set]}, {required: [delete]}]
          additionalProperties: false
        - type: object
          properties: &replace
            do: {const: replace}
            store: {$ref: "#/components/schemas/Store"}
            data: {$ref: "#/components/schemas/Values"}
            fences: {$ref: "#/components/schemas/Fences"}
          required: [do, data]
          additionalProperties: false
        - type: object
          properties: &deleteMessage
            do: {const: delete_message}
            topic: {$ref: "#/components/schemas/Key"}
            message: {$ref: "#/components/schemas/MessageID"}
          required: [do, topic, message]
          additionalProperties: false
        - type: object
          properties: &send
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
              What the operation gives; the revision is the transaction's. A repeated request gets no `value` or `entry`, but
              `version`, if the entry was changed since the first answer.
            type: object
            properties:
              version: {$ref: "#/components/schemas/Rev"}
              value: {$ref: "#/components/schemas/Value"}
              existed: {type: boolean}
              fence: {$ref: "#/components/schemas/Fence"}
              entry: {oneOf: [{$ref: "#/components/schemas/Entry"}, {type: "null"}]}
              rev: {$ref: "#/components/schemas/Rev", description: "Of a `get` without `entry`."}
      required: [applied, rev, results]

    Mode: {enum: [exclusive, shared], default: exclusive, description: Any number of owners hold a shared lock together.}
    Permits: {type: integer, minimum: 1, maximum: 100000, default: 1, description: How many owners may hold an exclusive lock at a time (a semaphore).}
    Delay: {type: integer, minimum: 0, maximum: 3600000, default: 0, description: How long nobody is granted the lock after the lease has expired.}
    Acquire:
      type: object
      properties:
        owner: {$ref: "#/components/schemas/Owner", description: "A secret name. Without it, the server makes one up that nobody can guess. Peers own their locks themselves and name none."}
        ttl_ms: {$ref: "#/components/schemas/LockTTL"}
        wait_ms: {type: integer, minimum: 0, maximum: 86400000, default: 0}
        mode: {$ref: "#/components/schemas/Mode"}
        permits: {$ref: "#/components/schemas/Permits"}
        delay_ms: {$ref: "#/components/schemas/Delay"}
        release_on_detach: {type: boolean, description: For peers only. The lock ends when the peer's connection does.}
        data: {$ref: "#/components/schemas/Value", description: "Shown to everybody; at most 1 KiB."}
      additionalProperties: false
    Grant:
      type: object
      properties:
        fence: {$ref: "#/components/schemas/Fence"}
        owner: {type: string, description: A secret. Whoever knows it can write under the lock.}
        holder: {type: string, description: The owner as events and lists show it to everybody.}
        ttl_ms: {$ref: "#/components/schemas/Millis"}
        expires_in_ms: {$ref: "#/components/schemas/Millis"}
      required: [fence, owner, holder]
    Lock:
      type: object
      properties:
        store: {$ref: "#/components/schemas/Store"}
        key: {$ref: "#/components/schemas/Key"}
        mode: {enum: [exclusive, shared]}
        permits: {type: integer, minimum: 1}
        holders:
          type: array
          items:
            type: object
            properties:
              owner: {type: string}
              fence: {$ref: "#/components/schemas/Fence"}
              since: {$ref: "#/components/schemas/Time"}
              expires_in_ms: {$ref: "#/components/schemas/Millis", description: "As the leader counts it. Absent in snapshots, if the leader cannot be asked, and without a TTL."}
              ttl_ms: {$ref: "#/components/schemas/Millis", description: "With `who`: the whole time of a lease."}
              delay_ms: {$ref: "#/components/schemas/Millis"}
              data: {$ref: "#/components/schemas/Value"}
              user: {type: string, description: "With `who`, like the next three."}
              peer: {$ref: "#/components/schemas/ID"}
              name: {type: string, description: Of the peer.}
              address: {type: string, description: Of a caller without a token.}
            required: [owner, fence, since]
        queue:
          type: array
          items:
            type: object
            properties:
              owner: {type: string}
              since: {$ref: "#/components/schemas/Time"}
              user: {type: string, description: "With `who`, like the next three."}
              peer: {$ref: "#/components/schemas/ID"}
              name: {type: string, description: Of the peer.}
              address: {type: string, description: Of a caller without a token.}
            required: [owner, since]
        delay_ends_in_ms: {$ref: "#/components/schemas/Millis", description: "For how long nobody gets the lock. Absent in snapshots, and if the leader cannot be asked."}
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
        state: {enum: [attached, detached]}
        joined_at: {$ref: "#/components/schemas/Time"}
        joined_rev: {$ref: "#/components/schemas/Rev"}
        node: {type: string, description: "With `who`: the node that has its socket."}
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
      description: For each peer that one of the lists names; it must name somebody.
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
        echo: {type: boolean, description: The sender gets it too.}
        ephemeral: {type: boolean, description: "Not logged: no revision of its own, no replay, at most once."}
      required: [topic, data]
      additionalProperties: false

    EventType: {enum: [put, delete, lock, peer, message, session]}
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
            reason: {enum: [deleted, expired, unbound, replaced]}
            rev: {$ref: "#/components/schemas/Rev"}
            previous: {$ref: "#/components/schemas/Value", description: Only in the history with `all`.}
          required: [type, store, key, by, at, reason, rev]
        - type: object
          properties:
            type: {const: lock}
            store: {$ref: "#/components/schemas/Store"}
            key: {$ref: "#/components/schemas/Key"}
            state: {enum: [acquired, released, expired, broken]}
            owner: {type: string}
            fence: {$ref: "#/components/schemas/Fence"}
            waiting: {type: integer, minimum: 0}
            rev: {$ref: "#/components/schemas/Rev"}
            by: {$ref: "#/components/schemas/By", description: "Only in the history with `all`, like `at`."}
            at: {$ref: "#/components/schemas/Time"}
            user: {type: string, description: "Only in the history with `all`: the user of the owner."}
          required: [type, store, key, state, owner, fence, waiting, rev]
        - description: The queue of a lock has changed. After the first event the next one comes a second later, for all changes together.
          type: object
          properties:
            type: {const: lock}
            store: {$ref: "#/components/schemas/Store"}
            key: {$ref: "#/components/schemas/Key"}
            state: {enum: [queue]}
            waiting: {type: integer, minimum: 0}
            next: {type: array, items: {type: string}, maxItems: 10, description: The first owners in line.}
            rev: {$ref: "#/components/schemas/Rev"}
            by: {$ref: "#/components/schemas/By", description: "Only in the history with `all`, like `at`."}
            at: {$ref: "#/components/schemas/Time"}
          required: [type, store, key, state, waiting, next, rev]
        - type: object
          properties:
            type: {const: peer}
            state: {enum: [joined, updated, detached, attached, left]}
            peer: {$ref: "#/components/schemas/Peer"}
            reason: {enum: [left, removed, grace, expired], description: Of one that has left.}
            rev: {$ref: "#/components/schemas/Rev"}
            by: {$ref: "#/components/schemas/By", description: "Only in the history with `all`, like `at`."}
            at: {$ref: "#/components/schemas/Time"}
          required: [type, state, peer, rev]
        - {$ref: "#/components/schemas/MessageEvent"}
        - type: object
          description: A kept message is gone. Only watchers that have asked for kept messages get this.
          properties:
            type: {const: message_deleted}
            topic: {$ref: "#/components/schemas/Key"}
            id: {$ref: "#/components/schemas/MessageID"}
            reason: {enum: [deleted, dropped], description: A dropped message has given way to newer ones.}
            rev: {$ref: "#/components/schemas/Rev"}
            by: {$ref: "#/components/schemas/By", description: "Only in the history with `all`, like `at`."}
            at: {$ref: "#/components/schemas/Time"}
          required: [type, topic, id, reason, rev]
        - type: object
          properties:
            type: {const: session}
            state: {enum: [started, ended]}
            session: {$ref: "#/components/schemas/ID"}
            reason: {enum: [ended, empty, idle], description: Of one that has ended.}
            rev: {$ref: "#/components/schemas/Rev"}
            by: {$ref: "#/components/schemas/By", description: "Only in the history with `all`, like `at`."}
            at: {$ref: "#/components/schemas/Time"}
          required: [type, state, session, rev]
    Frame:
      description: What a watcher gets at once.
      oneOf:
        - description: A page of a snapshot. Only the last one, where `more` is false, has `rev`.
          type: object
          properties:
            snapshot: {$ref: "#/components/schemas/Snapshot"}
            for: {$ref: "#/components/schemas/Rev"}
            rev: {$ref: "#/components/schemas/Rev"}
            more: {type: boolean}
          required: [snapshot, more]
        - description: Every event up to `rev` that the filter lets through, since the frame before.
          type: object
          properties:
            events: {type: array, items: {$ref: "#/components/schemas/Event"}}
            rev: {$ref: "#/components/schemas/Rev"}
          required: [events, rev]
        - description: "A bookmark: nothing missed up to here."
          type: object
          properties:
            rev: {$ref: "#/components/schemas/Rev"}
          required: [rev]
        - description: Ephemeral messages.
          type: object
          properties:
            ephemeral: {type: array, items: {$ref: "#/components/schemas/Ephemeral"}}
          required: [ephemeral]
        - description: Forget what you have; a snapshot follows.
          type: object
          properties:
            reset: {enum: [compacted, session, restored, policy, slow]}
          required: [reset]
        - description: The number of peers, on a socket with `peer_count`. Null without the right `peers`.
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
    Delta:
      description: >-
        `[v]` is the new value, and `[]` removes a field. An object has the deltas of fields, or of an array's items by
        index. `[from, to, [items], ...]` makes an array of ranges of the old one and new items.
      type: [object, array]
    Tally:
      type: object
      properties:
        counts:
          description: The 64 most frequent values, a string as itself and another scalar as its JSON text. Null if withheld.
          type: [object, "null"]
          additionalProperties: {type: integer, minimum: 1}
        other: {type: integer, minimum: 0, description: How many keys have a value that is not in `counts`.}
        total: {type: integer, minimum: 0}
        rev: {$ref: "#/components/schemas/Rev", description: At which the counts are exact. Not a position from which to resume.}
        withheld: {enum: [while, min_changes, forbidden], description: Why `counts` is null.}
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
      description: A message that is not logged and has no revision.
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
            position: {type: integer, minimum: 1, description: 1 is next in the queue.}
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
        - {const: 4001, title: slow, description: The client does not read its frames fast enough.}
        - {const: 4002, title: draining, description: The node is shutting down.}
        - {const: 4003, title: no_quorum, description: The node cannot reach a leader.}
        - {const: 4005, title: full, description: The node accepts no more connections. Another node may.}
        - {const: 4100, title: unauthenticated, description: The client has no valid token.}
        - {const: 4101, title: forbidden, description: The origin or the caller is not allowed.}
        - {const: 4102, title: removed, description: The peer was removed from the room.}
        - {const: 4103, title: session_ended, description: The session has ended.}
        - {const: 4104, title: protocol, description: The client has violated the protocol.}
        - {const: 4105, title: replaced, description: A newer connection has taken over the peer.}

    RequestID: {type: integer, minimum: 1, maximum: 9007199254740991, description: Increases with each new request.}
    Resume:
      description: The peer and the stream position of an earlier connection. Observers have no `peer` and `key`.
      type: object
      properties:
        session: {$ref: "#/components/schemas/ID"}
        peer: {type: string}
        key: {type: string, description: The `resume_key` of the peer.}
        rev: {$ref: "#/components/schemas/Rev", description: "Without it, the stream starts with a snapshot."}
      required: [session]
    Filter:
      description: Selects events. An empty filter selects all of them.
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
        client: {type: string, maxLength: 128, description: "A random name. With `id`, it identifies a retried request."}
        token: {type: string}
        name: {$ref: "#/components/schemas/Label"}
        ref: {$ref: "#/components/schemas/Label"}
        data: {$ref: "#/components/schemas/Value"}
        observe: {type: boolean, description: Watch the room without joining it as a peer.}
        profile: {type: string, description: Applies only if this request starts the session.}
        resume: {$ref: "#/components/schemas/Resume"}
        watch: {type: array, maxItems: 64, items: {$ref: "#/components/schemas/Filter"}}
        kept: &kept {type: boolean, description: Also send the kept messages of the topics that `watch` selects.}
        keep: {$ref: "#/components/schemas/Keep"}
        deltas: {type: boolean, description: A put of a large value may have `delta` in place of `value`.}
        interval_ms: {type: integer, minimum: 10, maximum: 10000, description: "At most one frame of events per interval, with only the last change of each key."}
        peer_count: {type: boolean, description: Send the number of peers in place of the other peers.}
        own_locks: {type: boolean, description: Send only the locks that this peer holds or waits for.}
        lasting: {type: boolean, description: Make the room persistent.}
        silence_ms: {type: integer, minimum: 0, maximum: 315360000000}
        grace_ms: {type: integer, minimum: 0, maximum: 600000}
        linger_ms: {type: integer, minimum: 0, maximum: 86400000}
      required: [id, do, v]
    GetRequest:
      description: Reads one key.
      type: object
      properties:
        <<: *get
        id: {$ref: "#/components/schemas/RequestID"}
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
          limit: {type: integer, minimum: 1, maximum: 1000}
          consistency: *consistency
          min_rev: {$ref: "#/components/schemas/Rev"}
        id: {$ref: "#/components/schemas/RequestID"}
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
        do: {const: put}
      required: [id, do, key, value]
      additionalProperties: false
    UpdateRequest:
      description: Appends to an array, merges into an object, or replaces any other value.
      type: object
      properties:
        <<: *put
        id: {$ref: "#/components/schemas/RequestID"}
        do: {const: update}
      required: [id, do, key, value]
      additionalProperties: false
    AppendRequest:
      description: Appends items to an array.
      type: object
      properties:
        <<: *append
        id: {$ref: "#/components/schemas/RequestID"}
      required: [id, do, key, values]
      additionalProperties: false
    RemoveRequest:
      description: Removes items from an array.
      type: object
      properties:
        <<: *remove
        id: {$ref: "#/components/schemas/RequestID"}
      required: [id, do, key, values]
      additionalProperties: false
    AddRequest:
      description: Adds to a number.
      type: object
      properties:
        <<: *add
        id: {$ref: "#/components/schemas/RequestID"}
      required: [id, do, key, by]
      additionalProperties: false
    PatchRequest:
      description: Applies a merge patch (RFC 7396) or a JSON patch (RFC 6902).
      type: object
      properties:
        <<: *patch
        id: {$ref: "#/components/schemas/RequestID"}
      required: [id, do, key]
      oneOf: [{required: [merge]}, {required: [ops]}]
      additionalProperties: false
    DeleteRequest:
      description: Deletes one key.
      type: object
      properties:
        <<: *delete
        id: {$ref: "#/components/schemas/RequestID"}
      required: [id, do, key]
      additionalProperties: false
    DeletePrefixRequest:
      description: Deletes all keys with a prefix.
      type: object
      properties:
        <<: *deletePrefix
        id: {$ref: "#/components/schemas/RequestID"}
      required: [id, do, prefix]
      additionalProperties: false
    MergeRequest:
      description: Sets some keys of a store and deletes others.
      type: object
      properties:
        <<: *merge
        id: {$ref: "#/components/schemas/RequestID"}
      required: [id, do]
      anyOf: [{required: [set]}, {required: [delete]}]
      additionalProperties: false
    ReplaceRequest:
      description: Replaces the contents of a store.
      type: object
      properties:
        <<: *replace
        id: {$ref: "#/components/schemas/RequestID"}
      required: [id, do, data]
      additionalProperties: false
    TxnRequest:
      description: Runs a transaction.
      type: object
      properties:
        <<: *txn
        id: {$ref: "#/components/schemas/RequestID"}
        do: {const: txn}
      required: [id, do, then]
      additionalProperties: false
    WatchRequest:
      description: Adds filters to the stream. A snapshot of what they match follows the response.
      type: object
      properties:
        id: {$ref: "#/components/schemas/RequestID"}
        do: {const: watch}
        watch: {type: array, minItems: 1, maxItems: 64, items: {$ref: "#/components/schemas/Filter"}}
        kept: *kept
      required: [id, do, watch]
      additionalProperties: false
    TallyRequest:
      description: Starts a live tally of the keys under a prefix. Its first frame comes before the response.
      type: object
      properties:
        id: {$ref: "#/components/schemas/RequestID"}
        do: {const: tally}
        store: {$ref: "#/components/schemas/Store"}
        prefix: {type: string, maxLength: 256, description: Without a `*`.}
      required: [id, do, prefix]
      additionalProperties: false
    UnwatchRequest:
      description: Removes the filters of an earlier `watch` or `hello`, or ends a `tally`.
      type: object
      properties:
        id: {$ref: "#/components/schemas/RequestID"}
        do: {const: unwatch}
        watch: {$ref: "#/components/schemas/RequestID"}
      required: [id, do, watch]
      additionalProperties: false
    AcquireRequest:
      description: Acquires a lock. While it waits, `SocketWaiting` frames report its position.
      type: object
      properties:
        <<: *acquire
        id: {$ref: "#/components/schemas/RequestID"}
        wait_ms: {type: integer, minimum: 0, maximum: 86400000}
      required: [id, do, key]
      additionalProperties: false
    RenewRequest:
      description: Renews the lease of a lock.
      type: object
      properties:
        <<: *release
        id: {$ref: "#/components/schemas/RequestID"}
        do: {const: renew}
      required: [id, do, key, fence]
      additionalProperties: false
    ReleaseRequest:
      description: Releases a lock.
      type: object
      properties:
        <<: *release
        id: {$ref: "#/components/schemas/RequestID"}
      required: [id, do, key, fence]
      additionalProperties: false
    CancelRequest:
      description: Ends the wait of an earlier `acquire`.
      type: object
      properties:
        id: {$ref: "#/components/schemas/RequestID"}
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
        do: {const: peers}
      required: [id, do]
      additionalProperties: false
    SendRequest:
      description: Sends a message.
      type: object
      properties:
        <<: *send
        id: {$ref: "#/components/schemas/RequestID"}
        ephemeral: {type: boolean, description: "Deliver the message at most once, without logging it."}
      required: [id, do, topic, data]
      additionalProperties: false
    DeleteMessageRequest:
      description: Deletes a kept message.
      type: object
      properties:
        <<: *deleteMessage
        id: {$ref: "#/components/schemas/RequestID"}
      required: [id, do, topic, message]
      additionalProperties: false
    SetSelfRequest:
      description: Changes what others see of this peer. An empty string clears a field.
      type: object
      properties:
        id: {$ref: "#/components/schemas/RequestID"}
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
        do: {const: remove_peer}
        peer: {$ref: "#/components/schemas/ID"}
        bar: {type: boolean, default: true, description: Ban the user of the peer.}
      required: [id, do, peer]
      additionalProperties: false
    SetRoleRequest:
      description: Gives a peer another role.
      type: object
      properties:
        id: {$ref: "#/components/schemas/RequestID"}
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
        do: {const: end}
      required: [id, do]
      additionalProperties: false
    LeaveRequest:
      description: Leaves the room. The server responds and then closes the socket with 1000.
      type: object
      properties:
        id: {$ref: "#/components/schemas/RequestID"}
        do: {const: leave}
      required: [id, do]
      additionalProperties: false
    PingRequest:
      description: Checks the connection.
      type: object
      properties:
        id: {$ref: "#/components/schemas/RequestID"}
        do: {const: ping}
      required: [id, do]
      additionalProperties: false
    AuthRequest:
      description: Gives this peer the role and variables of a new token of the same user.
      type: object
      properties:
        id: {$ref: "#/components/schemas/RequestID"}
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
        window: {type: integer, description: How many requests may be in flight.}
        ignored: {type: array, items: {type: string}, description: The unknown fields of the request.}
        options: {type: array, items: {enum: [deltas, interval_ms, own_locks, peer_count]}, description: Those of the request that are in force.}
      required: [v, features, session, rev, now, node, peer_resumed, stream_resumed, ping_ms, window]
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
        rooms: {type: integer}
        bytes: {type: integer, description: "Of memory, about: keys, values, peers, locks and remembered answers."}
        peers: {type: integer}
      required: [rooms, bytes, peers]
    ClusterLimits:
      description: The most that all rooms may hold together. 0 means no limit.
      type: object
      properties:
        <<: *totals
        used: {$ref: "#/components/schemas/Totals"}
      required: [rooms, bytes, peers, used]
    LogLevel:
      type: object
      properties:
        level: {enum: [debug, info, warn, error]}
      required: [level]
      additionalProperties: false
    WebhookSettings:
      type: object
      properties: &webhookSettings
        url: {type: string, maxLength: 2048, description: "https; http only to loopback, or with `allow_http`."}
        key: {type: string, description: "The id of a key in the keys file, whose secret begins with `whsec_`."}
        rooms: {$ref: "#/components/schemas/Pattern", default: "*"}
        events: {type: array, minItems: 1, items: {$ref: "#/components/schemas/WebhookType"}, default: [session.ended]}
        stores: {type: array, minItems: 1, maxItems: 100, items: {$ref: "#/components/schemas/Store"}}
        max_bytes: {type: integer, minimum: 65536, description: The size of the outbox. Whoever holds the most loses first.}
        max_body:
          type: integer
          minimum: 4096
          maximum: 4194304
          description: A larger result is sent with `state_url` in place of its state. The default is 262144.
        allow_http: {type: boolean}
      required: [url, key]
    WebhookType: {enum: [session.started, session.changed, session.empty, session.ended]}
    Webhook:
      type: object
      properties:
        <<: *webhookSettings
        name: {type: string}
        rev: {$ref: "#/components/schemas/Rev"}
        paused: {type: boolean}
        waiting: {type: integer}
        waiting_since: {type: string, format: date-time}
        bytes: {type: integer}
        limit_bytes: {type: integer}
        delivered: {type: integer}
        dropped:
          type: object
          properties:
            full: {type: integer}
            too_large: {type: integer, description: These were sent without their state.}
            expired: {type: integer}
            gone: {type: integer, description: The receiver has answered 410.}
            evicted: {type: integer, description: "These were delivered, but their `state_url` stopped working early."}
            at: {type: string, format: date-time, description: Of the last one.}
          required: [full, too_large, expired, gone]
        last: {$ref: "#/components/schemas/WebhookAnswer"}
        warning: {type: string, description: Set if the webhook will hear nothing of its persistent rooms until they end.}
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
            required: [id, type, room, session, at]
      required: [name, url, key, rooms, events, rev, paused, waiting, bytes, limit_bytes, delivered, dropped]
    WebhookAnswer:
      type: object
      properties:
        at: {type: string, format: date-time}
        ok: {type: boolean}
        status: {type: integer}
        error: {type: string, description: Why there is no status.}
      required: [at, ok]
    WebhookEvent:
      description: What a receiver is sent.
      type: object
      properties:
        type: {$ref: "#/components/schemas/WebhookType"}
        timestamp: {type: string, format: date-time}
        test: {const: true, description: It is an example.}
        data:
          type: object
          properties:
            room: {type: string}
            session: {type: string}
            rev: {$ref: "#/components/schemas/Rev"}
            started_at: {type: string, format: date-time}
            ended_at: {type: string, format: date-time}
            reason: {enum: [empty, idle, ended]}
            peers: {type: integer, description: How many have taken part.}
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
            more_users: {const: true}
            stores:
              description: The entries by store and key.
              type: object
              additionalProperties: {type: object, additionalProperties: {$ref: "#/components/schemas/Entry"}}
            state_url: {type: string, description: In place of users and stores if they are too large.}
            restored: {type: boolean, description: The session has come from a backup or a recovery.}
            state_lost: {const: true, description: They were more than the webhook may keep.}
          required: [room, session, rev, started_at]
      required: [type, timestamp, data]
    Cluster:
      type: object
      properties:
        cluster: {type: string}
        id: {type: string, description: The node that answers.}
        leader: {type: [string, "null"]}
        term: {type: integer}
        config_index: {type: integer}
        applied: {type: integer}
        commit: {type: integer}
        rev: {$ref: "#/components/schemas/Rev"}
        upgrade:
          description: Rules that the answering node knows, and that have not begun yet.
          type: object
          properties:
            rules: {type: integer}
            waiting: {type: array, items: {type: string}, description: Members that last ran an earlier version.}
            begins: {type: string, format: date-time, description: Absent while members are waited for.}
          required: [rules]
        webhooks:
          description: Those that need an operator. Absent if none does.
          type: array
          items: {type: object, properties: {name: {type: string}, problem: {type: string}}, required: [name, problem]}
        warnings:
          description: What needs an operator although the cluster works, such as a missing policy. Absent if nothing does.
          type: array
          items: {type: string}
        advice:
          description: With `advice`, what is wrong and what to do, in paragraphs of lines. Absent if all is well.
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
              applied: {type: integer}
              lag: {type: integer, description: Entries behind the leader.}
              last_contact_ms: {$ref: "#/components/schemas/Millis"}
              disk_ms: {type: number}
              version: {type: string}
              healthy: {type: boolean}
              reach:
                description: How the node that answers reaches this one.
                type: string
                enum: [reachable, catching up, refused, timeout, another node answers, error]
              reach_error: {type: string, description: What went wrong.}
              slow_ms: {type: integer, description: "How late its timers are, if its machine gives it too little processor time."}
              stopping: {type: boolean, description: "It has been told to stop, and still serves."}
              newcomer: {type: string, description: The peer address of a new machine that waits for its place.}
              differs:
                description: Its settings that should be equal on all members and are not, with commas between them.
                type: string
                examples: ["auth,keys,profile,profiles"]
              safe_to_stop:
                description: The others go on if this member alone is stopped now. Null without a leader.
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
