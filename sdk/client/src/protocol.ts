// Generated from api/openapi.yaml by `npm run generate` in sdk. Do not edit.

export type Schemas = components["schemas"];
export type Verb = Schemas["SocketRequest"]["do"];
/** The request of a verb, without its id. */
export type RequestOf<V extends Verb = Verb> = WithoutId<Extract<Schemas["SocketRequest"], { do: V }>>;
/** The value of `ok` in the response to a verb. */
export type ResultOf<V extends Verb> = Required<Schemas["SocketResults"]>[V];
type WithoutId<R> = R extends unknown ? Omit<R, "id"> : never;

export interface components {
    schemas: {
        /** @description A frame that a client sends. */
        SocketRequest: components["schemas"]["HelloRequest"] | components["schemas"]["GetRequest"] | components["schemas"]["ListRequest"] | components["schemas"]["PutRequest"] | components["schemas"]["UpdateRequest"] | components["schemas"]["AppendRequest"] | components["schemas"]["RemoveRequest"] | components["schemas"]["AddRequest"] | components["schemas"]["PatchRequest"] | components["schemas"]["DeleteRequest"] | components["schemas"]["DeletePrefixRequest"] | components["schemas"]["MergeRequest"] | components["schemas"]["ReplaceRequest"] | components["schemas"]["TxnRequest"] | components["schemas"]["WritesRequest"] | components["schemas"]["WatchRequest"] | components["schemas"]["UnwatchRequest"] | components["schemas"]["TallyRequest"] | components["schemas"]["AcquireRequest"] | components["schemas"]["RenewRequest"] | components["schemas"]["ReleaseRequest"] | components["schemas"]["CancelRequest"] | components["schemas"]["LocksRequest"] | components["schemas"]["ValidateRequest"] | components["schemas"]["PeersRequest"] | components["schemas"]["SendRequest"] | components["schemas"]["MessagesRequest"] | components["schemas"]["DeleteMessageRequest"] | components["schemas"]["SetSelfRequest"] | components["schemas"]["RemovePeerRequest"] | components["schemas"]["SetRoleRequest"] | components["schemas"]["EndRequest"] | components["schemas"]["LeaveRequest"] | components["schemas"]["PingRequest"] | components["schemas"]["AuthRequest"];
        /** @description The first request on a socket. The server ignores unknown fields and lists them in `ignored`. */
        HelloRequest: {
            id: components["schemas"]["RequestID"];
            /** @constant */
            do: "hello";
            /**
             * @description The version of the protocol.
             * @constant
             */
            v: 1;
            /** @description The name of the client library. */
            agent?: string;
            /** @description A random name. With `id`, it identifies a retried request. Without it, requests cannot be retried on a new connection. */
            client?: string;
            /** @description It can also be sent in the header of the upgrade request. */
            token?: string;
            name?: components["schemas"]["Label"];
            ref?: components["schemas"]["Label"];
            data?: components["schemas"]["Value"];
            /** @description Watch the room without joining it as a peer. */
            observe?: boolean;
            /** @description Applies only if this request starts the session. */
            profile?: string;
            resume?: components["schemas"]["Resume"];
            watch?: components["schemas"]["Filter"][];
            /** @description Also send the kept messages of the topics that `watch` selects. */
            kept?: boolean;
            /**
             * Format: int64
             * @description Like `kept`, but snapshots have only the last so many messages of each topic.
             */
            kept_last?: number;
            keep?: components["schemas"]["Keep"];
            /** @description A put of a large value may have `delta` in place of `value`. */
            deltas?: boolean;
            /**
             * Format: int64
             * @description At most one frame of events per interval, with only the last change of each key. A frame comes early before a response, for events of the own peer, its locks, the policy and the session, and after 256 KiB of changes.
             */
            interval_ms?: number;
            /** @description Send the number of peers in place of the other peers. */
            peer_count?: boolean;
            /** @description Send only the locks that this peer holds or waits for. */
            own_locks?: boolean;
            /** @description Send the rules of the caller's role in the response, and again when they change. */
            rights?: boolean;
            /** @description The client's writes will have a `floor`. It then reserves 2 KiB for its responses instead of 16 KiB. */
            floors?: boolean;
            /**
             * Format: int64
             * @description The silence after which the node counts this connection as broken. The node clamps it to between 6000 and three times `ping_ms`, which is the default. It pings after a third of this time. Time in which it does not read the socket does not count, and after a snapshot or a burst of 32 KiB, the timeout applies again from the next pong.
             */
            heartbeat_timeout_ms?: number;
            /** @description Make the room persistent. */
            lasting?: boolean;
            /** Format: int64 */
            silence_ms?: number;
            /** Format: int64 */
            grace_ms?: number;
            /** Format: int64 */
            linger_ms?: number;
        };
        /**
         * Format: int64
         * @description Increases with each new request.
         */
        RequestID: number;
        /** @description At most 256 bytes. */
        Label: string;
        /** @description Any JSON value, nested at most 128 levels deep, without duplicate field names or invalid UTF-8. Unpaired surrogates are preserved. */
        Value: unknown;
        /** @description The peer and the stream position of an earlier connection. Observers have no `peer` and `key`. */
        Resume: {
            session: components["schemas"]["ID"];
            peer?: string;
            /** @description The `resume_key` of the peer, which a resume does not change. A wrong one is `forbidden`, except that the peer's own `client` becomes a new peer. */
            key?: string;
            /** @description Without it, the stream starts with a snapshot. The node waits until it has applied this revision. */
            rev?: components["schemas"]["Rev"];
        };
        /** @description The id of a peer or a session. */
        ID: string;
        /** Format: int64 */
        Rev: number;
        /** @description Selects events. An empty filter selects all of them. Without `types`, the other fields determine which types match. An empty list, or a field that applies to none of the `types`, is refused. */
        Filter: {
            store?: components["schemas"]["Store"];
            keys?: components["schemas"]["Pattern"][];
            types?: components["schemas"]["EventType"][];
            topics?: components["schemas"]["Pattern"][];
            /** @description Send a snapshot even if the stream resumes. */
            snapshot?: boolean;
        };
        Store: string;
        /** @description A name, or a prefix followed by `*`. */
        Pattern: string;
        /** @enum {string} */
        EventType: "put" | "delete" | "lock" | "peer" | "message" | "session";
        /**
         * @description How many messages each topic keeps for late joiners. A name may end in `*`. It needs the `open` permission, also
         *     applies to a live session, and is ignored for topics that the policy names.
         *
         *     A topic keeps up to `messages` and up to `bytes`, where a message counts as its data plus about 450 bytes. All
         *     topics together keep up to a quarter of `session_bytes`, in addition to the entries. Beyond that, the largest rule
         *     loses its oldest message, or that of a topic with over half of its bytes. Kept messages count towards the limits
         *     of the policy and the cluster.
         */
        Keep: {
            [key: string]: number | {
                /** Format: int64 */
                messages: number;
                /** Format: int64 */
                bytes?: number;
            };
        };
        /** @description Reads one key. */
        GetRequest: {
            /** @constant */
            do: "get";
            store?: components["schemas"]["Store"];
            key: components["schemas"]["Key"];
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
            /** @enum {unknown} */
            consistency?: "linearizable" | "stale";
            min_rev?: components["schemas"]["Rev"];
        };
        /** @description 1–256 bytes of UTF-8 without control characters and without `*`. */
        Key: string;
        /**
         * Format: int64
         * @description Acknowledges the responses to all requests with lower ids, which the client will not repeat. It is at most the request's own `id`, and has an effect only in a write.
         */
        Floor: number;
        /**
         * Format: int64
         * @description The id of the oldest `acquire` below `floor` that has got `waiting`, but no outcome yet. `floor` does not acknowledge the outcomes of waits from this id on.
         */
        WaitFloor: number;
        /** @description Reads a page of the entries of a store. */
        ListRequest: {
            /** @description The `next` of the previous page. */
            after?: string;
            /** Format: int64 */
            limit?: number;
            /** @enum {unknown} */
            consistency?: "linearizable" | "stale";
            min_rev?: components["schemas"]["Rev"];
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
            /** @constant */
            do: "list";
            store?: components["schemas"]["Store"];
            prefix?: string;
        };
        /** @description Writes one key. */
        PutRequest: {
            store?: components["schemas"]["Store"];
            key: components["schemas"]["Key"];
            if?: components["schemas"]["If"];
            fence?: components["schemas"]["Fence"];
            /** Format: int64 */
            ttl_ms?: number;
            /** @description A peer's id, or true for the calling peer. Another user's peer needs the `peers` permission. */
            bind?: true | components["schemas"]["ID"];
            /** @constant */
            do: "put";
            value: components["schemas"]["Value"];
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
            session?: components["schemas"]["WriteSession"];
        };
        /** @description Conditions on an entry. All that are given must hold. */
        If: {
            rev?: components["schemas"]["Rev"];
            version?: components["schemas"]["Rev"];
            /** @constant */
            absent?: true;
            /** @constant */
            exists?: true;
            value?: components["schemas"]["Value"];
        };
        /**
         * Format: int64
         * @description A fencing token. It is the revision at which the lock was granted, or one of the following numbers if several locks are granted together.
         */
        Fence: number;
        /** @description The write fails with `session_ended` unless this session is live. It is for observers. An ephemeral message cannot have it. */
        WriteSession: string;
        /** @description Appends to an array, merges into an object, or replaces any other value. Creates the key if it is absent. */
        UpdateRequest: {
            store?: components["schemas"]["Store"];
            key: components["schemas"]["Key"];
            if?: components["schemas"]["If"];
            fence?: components["schemas"]["Fence"];
            /** Format: int64 */
            ttl_ms?: number;
            /** @description A peer's id, or true for the calling peer. Another user's peer needs the `peers` permission. */
            bind?: true | components["schemas"]["ID"];
            /** @constant */
            do: "update";
            value: components["schemas"]["Value"];
            initial?: components["schemas"]["Initial"];
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
            session?: components["schemas"]["WriteSession"];
        };
        /** @description The value that an absent key counts as, for `add`, `append`, `remove` and `update`. */
        Initial: unknown;
        /** @description Appends items to an array. An absent key counts as `[]`. */
        AppendRequest: {
            store?: components["schemas"]["Store"];
            key: components["schemas"]["Key"];
            if?: components["schemas"]["If"];
            fence?: components["schemas"]["Fence"];
            /** Format: int64 */
            ttl_ms?: number;
            /** @description A peer's id, or true for the calling peer. Another user's peer needs the `peers` permission. */
            bind?: true | components["schemas"]["ID"];
            /** @constant */
            do: "append";
            values: unknown[];
            unique?: boolean;
            initial?: components["schemas"]["Initial"];
            path?: components["schemas"]["FieldPath"];
            max_length?: components["schemas"]["MaxLength"];
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
            session?: components["schemas"]["WriteSession"];
        };
        /** @description The names that lead to a field in nested objects, for `add`, `append` and `remove`. The first two create missing fields. `add` returns the field's sum, and the others the key's whole value. It needs the `read` permission. */
        FieldPath: string[];
        /**
         * Format: int64
         * @description The most items that the array may have after `append`. Beyond it, the write fails with `conflict` and the reason `bound`. It needs the `read` permission.
         */
        MaxLength: number;
        /** @description Removes items from an array. An absent key stays absent, and the result is `[]` with version 0. */
        RemoveRequest: {
            store?: components["schemas"]["Store"];
            key: components["schemas"]["Key"];
            if?: components["schemas"]["If"];
            fence?: components["schemas"]["Fence"];
            /** Format: int64 */
            ttl_ms?: number;
            /** @description A peer's id, or true for the calling peer. Another user's peer needs the `peers` permission. */
            bind?: true | components["schemas"]["ID"];
            /** @constant */
            do: "remove";
            values: unknown[];
            initial?: components["schemas"]["Initial"];
            path?: components["schemas"]["FieldPath"];
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
            session?: components["schemas"]["WriteSession"];
        };
        /** @description Adds to a number. */
        AddRequest: {
            store?: components["schemas"]["Store"];
            key: components["schemas"]["Key"];
            if?: components["schemas"]["If"];
            fence?: components["schemas"]["Fence"];
            /** Format: int64 */
            ttl_ms?: number;
            /** @description A peer's id, or true for the calling peer. Another user's peer needs the `peers` permission. */
            bind?: true | components["schemas"]["ID"];
            /** @constant */
            do: "add";
            by: number;
            initial?: components["schemas"]["Initial"];
            path?: components["schemas"]["FieldPath"];
            min?: components["schemas"]["Bound"];
            max?: components["schemas"]["Bound"];
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
            session?: components["schemas"]["WriteSession"];
        };
        /** @description The least or greatest sum that `add` accepts. Beyond it, the write fails with `conflict` and the reason `bound`. It needs the `read` permission. */
        Bound: number;
        /** @description Applies a merge patch (RFC 7396) or a JSON patch (RFC 6902). */
        PatchRequest: {
            store?: components["schemas"]["Store"];
            key: components["schemas"]["Key"];
            if?: components["schemas"]["If"];
            fence?: components["schemas"]["Fence"];
            /** Format: int64 */
            ttl_ms?: number;
            /** @description A peer's id, or true for the calling peer. Another user's peer needs the `peers` permission. */
            bind?: true | components["schemas"]["ID"];
            /** @constant */
            do: "patch";
            merge?: components["schemas"]["Value"];
            ops?: components["schemas"]["JSONPatch"];
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
            session?: components["schemas"]["WriteSession"];
        };
        /** @description A JSON patch (RFC 6902). The additional step `absent` tests that an object lacks a field. */
        JSONPatch: ({
            /** @enum {string} */
            op: "add" | "remove" | "replace" | "move" | "copy" | "test" | "absent";
            path: string;
            from?: string;
            value?: components["schemas"]["Value"];
        } & {
            [key: string]: unknown;
        })[];
        /** @description Deletes one key. */
        DeleteRequest: {
            /** @constant */
            do: "delete";
            store?: components["schemas"]["Store"];
            key: components["schemas"]["Key"];
            if?: components["schemas"]["If"];
            fence?: components["schemas"]["Fence"];
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
            session?: components["schemas"]["WriteSession"];
        };
        /** @description Deletes all keys with a prefix. */
        DeletePrefixRequest: {
            /** @constant */
            do: "delete";
            store?: components["schemas"]["Store"];
            prefix: string;
            fences?: components["schemas"]["Fences"];
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
            session?: components["schemas"]["WriteSession"];
        };
        /** @description The fencing tokens of locked keys, by key. */
        Fences: {
            [key: string]: components["schemas"]["Fence"];
        };
        /** @description Sets some keys of a store and deletes others. */
        MergeRequest: {
            /** @constant */
            do: "merge";
            store?: components["schemas"]["Store"];
            set?: components["schemas"]["Values"];
            delete?: components["schemas"]["Key"][];
            fences?: components["schemas"]["Fences"];
            as_put?: components["schemas"]["AsPut"];
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
            session?: components["schemas"]["WriteSession"];
        };
        /** @description Values by key. */
        Values: {
            [key: string]: components["schemas"]["Value"];
        };
        /** @description A merge clears the TTL and the binding of each key that it sets, as a `put` does. Otherwise it keeps them. */
        AsPut: boolean;
        /** @description Replaces the contents of a store. Entries whose value is equal are left unchanged. */
        ReplaceRequest: {
            /** @constant */
            do: "replace";
            store?: components["schemas"]["Store"];
            data: components["schemas"]["Values"];
            fences?: components["schemas"]["Fences"];
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
            session?: components["schemas"]["WriteSession"];
        };
        /** @description Runs a transaction. */
        TxnRequest: {
            if?: components["schemas"]["Condition"][];
            then: components["schemas"]["Operation"][];
            else?: components["schemas"]["Operation"][];
            sums_only?: components["schemas"]["SumsOnly"];
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
            session?: components["schemas"]["WriteSession"];
            /** @constant */
            do: "txn";
        };
        Condition: {
            room?: components["schemas"]["OtherRoom"];
            session: components["schemas"]["ID"];
        } | {
            rev?: components["schemas"]["Rev"];
            version?: components["schemas"]["Rev"];
            /** @constant */
            absent?: true;
            /** @constant */
            exists?: true;
            value?: components["schemas"]["Value"];
            room?: components["schemas"]["OtherRoom"];
            store?: components["schemas"]["Store"];
            key: components["schemas"]["Key"];
            fence?: components["schemas"]["Fence"];
            /** @description Only the steps `test` and `absent`. Holds if the entry exists and passes them all. */
            tests?: components["schemas"]["JSONPatch"];
        } | {
            room?: components["schemas"]["OtherRoom"];
            store?: components["schemas"]["Store"];
            prefix: string;
            /** Format: int64 */
            count: number;
            max_rev: components["schemas"]["Rev"];
        };
        /** @description The room of a condition or an operation. Default: the room of the URL. Other rooms are for `server` and `operator` tokens that cover them, over HTTP. A transaction names at most 64 rooms (16 under rules 13), including that of the URL. A room without a session has no keys and no lock holders. If the transaction names another room and writes nothing, that also applies to the room of the URL. */
        OtherRoom: string;
        /** @description An operation, identified by its verb. Unknown fields are refused. */
        Operation: {
            room?: components["schemas"]["OtherRoom"];
            /** @constant */
            do: "get";
            store?: components["schemas"]["Store"];
            key: components["schemas"]["Key"];
        } | {
            room?: components["schemas"]["OtherRoom"];
            store?: components["schemas"]["Store"];
            key: components["schemas"]["Key"];
            if?: components["schemas"]["If"];
            fence?: components["schemas"]["Fence"];
            /** Format: int64 */
            ttl_ms?: number;
            /** @description A peer's id, or true for the calling peer. Another user's peer needs the `peers` permission. */
            bind?: true | components["schemas"]["ID"];
            /** @constant */
            do: "put";
            value: components["schemas"]["Value"];
        } | {
            room?: components["schemas"]["OtherRoom"];
            store?: components["schemas"]["Store"];
            key: components["schemas"]["Key"];
            if?: components["schemas"]["If"];
            fence?: components["schemas"]["Fence"];
            /** Format: int64 */
            ttl_ms?: number;
            /** @description A peer's id, or true for the calling peer. Another user's peer needs the `peers` permission. */
            bind?: true | components["schemas"]["ID"];
            /** @constant */
            do: "update";
            value: components["schemas"]["Value"];
            initial?: components["schemas"]["Initial"];
        } | {
            room?: components["schemas"]["OtherRoom"];
            store?: components["schemas"]["Store"];
            key: components["schemas"]["Key"];
            if?: components["schemas"]["If"];
            fence?: components["schemas"]["Fence"];
            /** Format: int64 */
            ttl_ms?: number;
            /** @description A peer's id, or true for the calling peer. Another user's peer needs the `peers` permission. */
            bind?: true | components["schemas"]["ID"];
            /** @constant */
            do: "append";
            values: unknown[];
            unique?: boolean;
            initial?: components["schemas"]["Initial"];
            path?: components["schemas"]["FieldPath"];
            max_length?: components["schemas"]["MaxLength"];
        } | {
            room?: components["schemas"]["OtherRoom"];
            store?: components["schemas"]["Store"];
            key: components["schemas"]["Key"];
            if?: components["schemas"]["If"];
            fence?: components["schemas"]["Fence"];
            /** Format: int64 */
            ttl_ms?: number;
            /** @description A peer's id, or true for the calling peer. Another user's peer needs the `peers` permission. */
            bind?: true | components["schemas"]["ID"];
            /** @constant */
            do: "remove";
            values: unknown[];
            initial?: components["schemas"]["Initial"];
            path?: components["schemas"]["FieldPath"];
        } | {
            room?: components["schemas"]["OtherRoom"];
            store?: components["schemas"]["Store"];
            key: components["schemas"]["Key"];
            if?: components["schemas"]["If"];
            fence?: components["schemas"]["Fence"];
            /** Format: int64 */
            ttl_ms?: number;
            /** @description A peer's id, or true for the calling peer. Another user's peer needs the `peers` permission. */
            bind?: true | components["schemas"]["ID"];
            /** @constant */
            do: "add";
            by: number;
            initial?: components["schemas"]["Initial"];
            path?: components["schemas"]["FieldPath"];
            min?: components["schemas"]["Bound"];
            max?: components["schemas"]["Bound"];
        } | {
            room?: components["schemas"]["OtherRoom"];
            store?: components["schemas"]["Store"];
            key: components["schemas"]["Key"];
            if?: components["schemas"]["If"];
            fence?: components["schemas"]["Fence"];
            /** Format: int64 */
            ttl_ms?: number;
            /** @description A peer's id, or true for the calling peer. Another user's peer needs the `peers` permission. */
            bind?: true | components["schemas"]["ID"];
            /** @constant */
            do: "patch";
            merge?: components["schemas"]["Value"];
            ops?: components["schemas"]["JSONPatch"];
        } | {
            room?: components["schemas"]["OtherRoom"];
            /** @constant */
            do: "delete";
            store?: components["schemas"]["Store"];
            key: components["schemas"]["Key"];
            if?: components["schemas"]["If"];
            fence?: components["schemas"]["Fence"];
        } | {
            room?: components["schemas"]["OtherRoom"];
            /** @constant */
            do: "delete";
            store?: components["schemas"]["Store"];
            prefix: string;
            fences?: components["schemas"]["Fences"];
        } | {
            room?: components["schemas"]["OtherRoom"];
            /** @constant */
            do: "merge";
            store?: components["schemas"]["Store"];
            set?: components["schemas"]["Values"];
            delete?: components["schemas"]["Key"][];
            fences?: components["schemas"]["Fences"];
            as_put?: components["schemas"]["AsPut"];
        } | {
            room?: components["schemas"]["OtherRoom"];
            /** @constant */
            do: "replace";
            store?: components["schemas"]["Store"];
            data: components["schemas"]["Values"];
            fences?: components["schemas"]["Fences"];
        } | {
            room?: components["schemas"]["OtherRoom"];
            /** @constant */
            do: "delete_message";
            topic: components["schemas"]["Key"];
            message: components["schemas"]["MessageID"];
        } | {
            room?: components["schemas"]["OtherRoom"];
            /** @constant */
            do: "send";
            topic: components["schemas"]["Key"];
            data: components["schemas"]["Value"];
            to?: components["schemas"]["To"];
            echo?: boolean;
        } | {
            /** @constant */
            do: "acquire";
            store?: components["schemas"]["Store"];
            key: components["schemas"]["Key"];
            ttl_ms?: components["schemas"]["LockTTL"];
            mode?: components["schemas"]["Mode"];
            permits?: components["schemas"]["Permits"];
            delay_ms?: components["schemas"]["Delay"];
            release_on_detach?: boolean;
            data?: components["schemas"]["Value"];
        } | {
            /** @constant */
            do: "release";
            store?: components["schemas"]["Store"];
            key: components["schemas"]["Key"];
            fence: components["schemas"]["Fence"];
        };
        /** @description Identifies a kept message in its session. */
        MessageID: string;
        /** @description The message goes to every peer that one of the lists names. At least one list must be non-empty. */
        To: {
            peers?: string[];
            users?: string[];
            refs?: string[];
            roles?: string[];
        };
        /**
         * Format: int64
         * @description Only peers may omit the TTL. The lock then lasts as long as the peer.
         */
        LockTTL: number;
        /**
         * @description Any number of owners can hold a shared lock at the same time. Default: `exclusive`.
         * @enum {string}
         */
        Mode: "exclusive" | "shared";
        /**
         * Format: int64
         * @description How many owners may hold an exclusive lock at a time (a semaphore). Default: 1.
         */
        Permits: number;
        /**
         * Format: int64
         * @description How long the lock stays unavailable after its lease has expired. Default: 0.
         */
        Delay: number;
        /** @description The results of `update`, `append`, `remove` and `patch` have no `value`. */
        SumsOnly: boolean;
        /** @description Applies several independent writes in order, each with its own revision and outcome. They use one id each, from `id` on. The request counts as one write for rate limits, and is charged for all of its work. */
        WritesRequest: {
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
            session?: components["schemas"]["WriteSession"];
            /** @constant */
            do: "writes";
            sums_only?: components["schemas"]["SumsOnly"];
            writes: ({
                do?: string;
                /** @description After a `conflict`, or a `txn` that is not `applied`, the later writes are not attempted. */
                stop_on_conflict?: boolean;
                /** @description Like `stop_on_conflict`, except after a `conflict` with the reason `bound`. */
                stop_unless_bound?: boolean;
            } & {
                [key: string]: unknown;
            })[];
        };
        /** @description Adds filters to the stream. A snapshot of what they match follows the response. */
        WatchRequest: {
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
            /** @constant */
            do: "watch";
            watch: components["schemas"]["Filter"][];
            /** @description Also send the kept messages of the topics that `watch` selects. */
            kept?: boolean;
            /**
             * Format: int64
             * @description Like `kept`, but snapshots have only the last so many messages of each topic.
             */
            kept_last?: number;
        };
        /** @description Removes the filters of an earlier `watch` or `hello`, or ends a `tally`. */
        UnwatchRequest: {
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
            /** @constant */
            do: "unwatch";
            watch: components["schemas"]["RequestID"];
            /** @description Removes only the filter at this index of that request's list. */
            filter?: number;
        };
        /** @description Starts a live tally of the keys under a prefix. Its first frame comes before the response. */
        TallyRequest: {
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
            /** @constant */
            do: "tally";
            store?: components["schemas"]["Store"];
            /** @description Without a `*`. */
            prefix: string;
            /**
             * @description Count by what follows the prefix and one segment, instead of by value.
             * @constant
             */
            by?: "item";
        };
        /** @description Acquires a lock. While it waits, `SocketWaiting` frames report its position. */
        AcquireRequest: {
            /** @constant */
            do: "acquire";
            store?: components["schemas"]["Store"];
            key: components["schemas"]["Key"];
            ttl_ms?: components["schemas"]["LockTTL"];
            mode?: components["schemas"]["Mode"];
            permits?: components["schemas"]["Permits"];
            delay_ms?: components["schemas"]["Delay"];
            release_on_detach?: boolean;
            data?: components["schemas"]["Value"];
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
            /** Format: int64 */
            wait_ms?: number;
        };
        /** @description Renews the lease of a lock. */
        RenewRequest: {
            /** @constant */
            do: "renew";
            store?: components["schemas"]["Store"];
            key: components["schemas"]["Key"];
            fence: components["schemas"]["Fence"];
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
        };
        /** @description Releases a lock, or breaks it. */
        ReleaseRequest: {
            /** @constant */
            do: "release";
            store?: components["schemas"]["Store"];
            key: components["schemas"]["Key"];
            fence?: components["schemas"]["Fence"];
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
            /** @description Ends all grants and any lock delay, whoever holds the lock. With `fence`, it ends only that grant. */
            break?: boolean;
        };
        /** @description Ends the wait of an earlier `acquire`. */
        CancelRequest: {
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
            /** @constant */
            do: "cancel";
            request: components["schemas"]["RequestID"];
        };
        /** @description Reads a page of locks, or the lock of one key. */
        LocksRequest: {
            /** @description The `next` of the previous page. */
            after?: string;
            /** Format: int64 */
            limit?: number;
            /** @enum {unknown} */
            consistency?: "linearizable" | "stale";
            min_rev?: components["schemas"]["Rev"];
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
            /** @constant */
            do: "locks";
            store?: components["schemas"]["Store"];
            key?: components["schemas"]["Key"];
            /** @description Matches `<store>/<key>`. It cannot be combined with `store`. */
            prefix?: string;
        };
        /** @description Checks whether a fence belongs to a current grant. */
        ValidateRequest: {
            /** @constant */
            do: "validate";
            store?: components["schemas"]["Store"];
            key: components["schemas"]["Key"];
            fence: components["schemas"]["Fence"];
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
            /** @enum {unknown} */
            consistency?: "linearizable" | "stale";
            min_rev?: components["schemas"]["Rev"];
        };
        /** @description Reads a page of peers. */
        PeersRequest: {
            /** @description The `next` of the previous page. */
            after?: string;
            /** Format: int64 */
            limit?: number;
            /** @enum {unknown} */
            consistency?: "linearizable" | "stale";
            min_rev?: components["schemas"]["Rev"];
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
            /** @constant */
            do: "peers";
        };
        /** @description Sends a message. */
        SendRequest: {
            /** @constant */
            do: "send";
            topic: components["schemas"]["Key"];
            data: components["schemas"]["Value"];
            to?: components["schemas"]["To"];
            echo?: boolean;
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
            session?: components["schemas"]["WriteSession"];
            /** @description Deliver the message at most once, without logging it. */
            ephemeral?: boolean;
        };
        /** @description Reads the last kept messages of a topic that precede an id, oldest first. */
        MessagesRequest: {
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
            /** @constant */
            do: "messages";
            topic: components["schemas"]["Key"];
            /** @description The id of a message, such as the `next` of the previous page. Default: `end`. */
            before?: string;
            /** Format: int64 */
            limit?: number;
            /** @enum {unknown} */
            consistency?: "linearizable" | "stale";
            min_rev?: components["schemas"]["Rev"];
        };
        /** @description Deletes a kept message. */
        DeleteMessageRequest: {
            /** @constant */
            do: "delete_message";
            topic: components["schemas"]["Key"];
            message: components["schemas"]["MessageID"];
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
            session?: components["schemas"]["WriteSession"];
        };
        /** @description Changes what others see of this peer. An empty string clears a field. */
        SetSelfRequest: {
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
            /** @constant */
            do: "set_self";
            name?: components["schemas"]["Label"];
            ref?: components["schemas"]["Label"];
            data?: components["schemas"]["Value"];
        };
        /** @description Removes a peer from the room. */
        RemovePeerRequest: {
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
            session?: components["schemas"]["WriteSession"];
            /** @constant */
            do: "remove_peer";
            peer: components["schemas"]["ID"];
            /** @description Ban the user of the peer. Default: true. */
            bar?: boolean;
        };
        /** @description Gives a peer another role. */
        SetRoleRequest: {
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
            session?: components["schemas"]["WriteSession"];
            /** @constant */
            do: "set_role";
            peer: components["schemas"]["ID"];
            role: string;
        };
        /** @description Ends the session and deletes its data. The server responds and then closes a peer's socket with 4103. */
        EndRequest: {
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
            session?: components["schemas"]["WriteSession"];
            /** @constant */
            do: "end";
        };
        /** @description Leaves the room. The server responds and then closes the socket with 1000. */
        LeaveRequest: {
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
            /** @constant */
            do: "leave";
        };
        /** @description Checks the connection. */
        PingRequest: {
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
            /** @constant */
            do: "ping";
        };
        /** @description Gives this peer the role and variables of a new token of the same user. */
        AuthRequest: {
            id: components["schemas"]["RequestID"];
            floor?: components["schemas"]["Floor"];
            wait_floor?: components["schemas"]["WaitFloor"];
            /** @constant */
            do: "auth";
            token: string;
        };
        /** @description A frame that a server sends. Responses have the `id` of their request; stream frames have no `id`. */
        SocketFrame: components["schemas"]["SocketSuccess"] | components["schemas"]["SocketFailure"] | components["schemas"]["SocketWaiting"] | components["schemas"]["Frame"];
        SocketSuccess: {
            id: components["schemas"]["RequestID"];
            /** @description `SocketResults` has its schema for each verb. */
            ok: {
                [key: string]: unknown;
            };
        };
        SocketFailure: {
            id: components["schemas"]["RequestID"];
            error: components["schemas"]["SocketError"];
        };
        SocketError: {
            code: components["schemas"]["Code"];
            message: string;
            retry: components["schemas"]["Retry"];
            details?: components["schemas"]["Details"];
        };
        /**
         * @description An error code from a fixed list.
         * @enum {string}
         */
        Code: "bad_request" | "unauthenticated" | "forbidden" | "not_found" | "no_session" | "conflict" | "locked" | "stale_fence" | "not_holder" | "lock_timeout" | "wrong_type" | "limit_exceeded" | "rate_limited" | "session_ended" | "unavailable" | "unknown_outcome" | "internal";
        /**
         * @description `never`: a retry gets the same error. `safe`: the request was not applied. `unknown`: it may have been applied.
         * @enum {unknown}
         */
        Retry: "never" | "safe" | "unknown";
        Details: {
            /** @description The invalid part of the request: a field such as `then[2].if.rev`, a parameter or a header. With `constraint`, the refused part of the value, such as `tags[2]`. */
            field?: string;
            /** @description With the reason `value`, the kind of constraint that the value breaks: `type`, `one_of`, `max_length`, `min`, `max`, `max_bytes` or `max_items`; or that a field is `missing`, `unknown` or a `duplicate`. */
            constraint?: string;
            reason?: string;
            action?: string;
            /** @description The room that has refused a transaction which names several. */
            room?: string;
            store?: components["schemas"]["Store"];
            key?: string;
            topic?: string;
            condition_store?: components["schemas"]["Store"];
            /** @description With the reason `condition`, the key that the policy's `while` is about, if the caller may read it. */
            condition_key?: string;
            peer?: string;
            watch?: components["schemas"]["Rev"];
            exists?: boolean;
            version?: components["schemas"]["Rev"];
            rev?: components["schemas"]["Rev"];
            value?: components["schemas"]["Value"];
            owner?: string;
            fence?: components["schemas"]["Fence"];
            expires_in_ms?: components["schemas"]["Millis"];
            type?: string;
            limit?: string;
            /** Format: int64 */
            max?: number;
            /**
             * Format: int64
             * @description The size that the request would have led to.
             */
            actual?: number;
            retry_after_ms?: components["schemas"]["Millis"];
            /**
             * Format: int64
             * @description The index of the operation in the transaction.
             */
            index?: number;
            request_id?: string;
            node?: string;
        };
        /** Format: int64 */
        Millis: number;
        /** @description An `acquire` is waiting in the queue. Its response follows later. */
        SocketWaiting: {
            id: components["schemas"]["RequestID"];
            waiting: {
                /**
                 * Format: int64
                 * @description 1 is next in the queue.
                 */
                position: number;
            };
        };
        /** @description One frame of a watcher's stream. */
        Frame: {
            snapshot: components["schemas"]["Snapshot"];
            for?: components["schemas"]["Rev"];
            rev?: components["schemas"]["Rev"];
            more: boolean;
        } | {
            events: components["schemas"]["Event"][];
            rev: components["schemas"]["Rev"];
        } | {
            rev: components["schemas"]["Rev"];
        } | {
            ephemeral: components["schemas"]["Ephemeral"][];
        } | {
            /** @enum {string} */
            reset: "compacted" | "session" | "restored" | "policy" | "slow";
        } | {
            rights: components["schemas"]["Rights"];
        } | {
            peer_count: number | null;
        } | {
            tally: components["schemas"]["Tally"];
            for: components["schemas"]["RequestID"];
        };
        /** @description One page of the state that the filters of a watch match. */
        Snapshot: {
            session: components["schemas"]["ID"] | null;
            stores: {
                [key: string]: components["schemas"]["Entry"][];
            };
            peers: components["schemas"]["Peer"][];
            locks: components["schemas"]["Lock"][];
            /** @description The kept messages, if the request has asked for them, by topic and then oldest first. */
            messages?: components["schemas"]["MessageEvent"][];
        };
        Entry: {
            key: components["schemas"]["Key"];
            value: components["schemas"]["Value"];
            /** @description The number of changes since the key was created, starting at 1. */
            version: components["schemas"]["Rev"];
            /** @description The revision of the entry's last change. */
            rev: components["schemas"]["Rev"];
            created_rev: components["schemas"]["Rev"];
            by: components["schemas"]["By"];
            at: components["schemas"]["Time"];
            expires_at?: components["schemas"]["Time"];
            bound_to?: components["schemas"]["ID"];
        };
        /** @description The author of a change. */
        By: {
            /**
             * @description `server` is any caller that is not a peer, including a guest over HTTP. Trust `role`, not `kind`.
             * @enum {unknown}
             */
            kind: "peer" | "server" | "system";
            peer?: components["schemas"]["ID"];
            ref?: string;
            user?: string;
            /** @description The role that the author had in the room at the time. Absent without tokens. */
            role?: string;
        };
        Time: string;
        Peer: {
            peer: components["schemas"]["ID"];
            user?: string;
            ref?: string;
            role: string;
            name?: string;
            data?: components["schemas"]["Value"];
            /** @enum {string} */
            state: "attached" | "detached";
            joined_at: components["schemas"]["Time"];
            joined_rev: components["schemas"]["Rev"];
            /** @description With `who`, the node that serves the peer's WebSocket. */
            node?: string;
        };
        Lock: {
            store: components["schemas"]["Store"];
            key: components["schemas"]["Key"];
            /** @enum {string} */
            mode: "exclusive" | "shared";
            /** Format: int64 */
            permits: number;
            holders: {
                owner: string;
                fence: components["schemas"]["Fence"];
                since: components["schemas"]["Time"];
                /** @description The remaining time according to the leader. It is absent in snapshots, if the leader is unreachable, and for a lock without a TTL. */
                expires_in_ms?: components["schemas"]["Millis"];
                /** @description With `who`, the full length of the lease. */
                ttl_ms?: components["schemas"]["Millis"];
                delay_ms?: components["schemas"]["Millis"];
                /**
                 * @description The grant does not keep its room alive.
                 * @constant
                 */
                passive?: true;
                data?: components["schemas"]["Value"];
                /** @description This field and the next three are present only with `who`. */
                user?: string;
                peer?: components["schemas"]["ID"];
                /** @description The name of the peer. */
                name?: string;
                /** @description The address of a caller without a token. */
                address?: string;
            }[];
            queue: {
                owner: string;
                since: components["schemas"]["Time"];
                /**
                 * @description The request is for a passive lock.
                 * @constant
                 */
                passive?: true;
                /** @description This field and the next three are present only with `who`. */
                user?: string;
                peer?: components["schemas"]["ID"];
                /** @description The name of the peer. */
                name?: string;
                /** @description The address of a caller without a token. */
                address?: string;
            }[];
            /** @description How much longer the lock stays unavailable. It is absent in snapshots, and if the leader is unreachable. */
            delay_ends_in_ms?: components["schemas"]["Millis"];
        };
        MessageEvent: {
            /** @constant */
            type: "message";
            topic: components["schemas"]["Key"];
            data: components["schemas"]["Value"];
            from: components["schemas"]["By"];
            at: components["schemas"]["Time"];
            /** @description Only a kept message has one. */
            id?: components["schemas"]["MessageID"];
            /** @description The name of the peer that sent a kept message, if it had one. */
            name?: string;
            /** @description The sender of a kept message has asked for an echo. */
            echo?: boolean;
            rev: components["schemas"]["Rev"];
        };
        Event: {
            /** @constant */
            type: "put";
            store: components["schemas"]["Store"];
            key: components["schemas"]["Key"];
            value: components["schemas"]["Value"];
            version: components["schemas"]["Rev"];
            rev: components["schemas"]["Rev"];
            created_rev: components["schemas"]["Rev"];
            by: components["schemas"]["By"];
            at: components["schemas"]["Time"];
            expires_at?: components["schemas"]["Time"];
            bound_to?: components["schemas"]["ID"];
            /** @description Only in the history with `all`. */
            previous?: components["schemas"]["Value"];
        } | {
            /** @constant */
            type: "put";
            store: components["schemas"]["Store"];
            key: components["schemas"]["Key"];
            delta: components["schemas"]["Delta"];
            version: components["schemas"]["Rev"];
            rev: components["schemas"]["Rev"];
            created_rev: components["schemas"]["Rev"];
            by: components["schemas"]["By"];
            at: components["schemas"]["Time"];
            expires_at?: components["schemas"]["Time"];
            bound_to?: components["schemas"]["ID"];
        } | {
            /** @constant */
            type: "delete";
            store: components["schemas"]["Store"];
            key: components["schemas"]["Key"];
            by: components["schemas"]["By"];
            at: components["schemas"]["Time"];
            /** @enum {string} */
            reason: "deleted" | "expired" | "unbound" | "replaced";
            rev: components["schemas"]["Rev"];
            /** @description Only in the history with `all`. */
            previous?: components["schemas"]["Value"];
        } | {
            /** @constant */
            type: "lock";
            store: components["schemas"]["Store"];
            key: components["schemas"]["Key"];
            /** @enum {string} */
            state: "acquired" | "released" | "expired" | "broken";
            owner: string;
            fence: components["schemas"]["Fence"];
            /** Format: int64 */
            waiting: number;
            /** @description With `acquired`: the holder's data. */
            data?: components["schemas"]["Value"];
            rev: components["schemas"]["Rev"];
            /** @description Only in the history with `all`, like `at`. */
            by?: components["schemas"]["By"];
            at?: components["schemas"]["Time"];
            /** @description Only in the history with `all`: the user of the owner. */
            user?: string;
        } | {
            /** @constant */
            type: "lock";
            store: components["schemas"]["Store"];
            key: components["schemas"]["Key"];
            /** @enum {string} */
            state: "queue";
            /** Format: int64 */
            waiting: number;
            /** @description The first owners in the queue. */
            next: string[];
            rev: components["schemas"]["Rev"];
            /** @description Only in the history with `all`, like `at`. */
            by?: components["schemas"]["By"];
            at?: components["schemas"]["Time"];
        } | {
            /** @constant */
            type: "peer";
            /** @enum {string} */
            state: "joined" | "updated" | "detached" | "attached" | "left";
            peer: components["schemas"]["Peer"];
            /**
             * @description Why the peer has left.
             * @enum {string}
             */
            reason?: "left" | "removed" | "grace" | "expired";
            /**
             * @description Only in the history with `all`. Why a peer that is detached or has left was no longer allowed in the room.
             * @enum {string}
             */
            denied?: "revoked" | "barred" | "policy";
            rev: components["schemas"]["Rev"];
            /** @description Only in the history with `all`, like `at`. */
            by?: components["schemas"]["By"];
            at?: components["schemas"]["Time"];
        } | components["schemas"]["MessageEvent"] | {
            /** @constant */
            type: "message_deleted";
            topic: components["schemas"]["Key"];
            id: components["schemas"]["MessageID"];
            /**
             * @description A dropped message was evicted by newer ones.
             * @enum {string}
             */
            reason: "deleted" | "dropped";
            rev: components["schemas"]["Rev"];
            /** @description Only in the history with `all`, like `at`. */
            by?: components["schemas"]["By"];
            at?: components["schemas"]["Time"];
        } | {
            /** @constant */
            type: "session";
            /** @enum {string} */
            state: "started" | "ended";
            session: components["schemas"]["ID"];
            /**
             * @description Why the session has ended.
             * @enum {string}
             */
            reason?: "ended" | "empty" | "idle";
            rev: components["schemas"]["Rev"];
            /** @description Only in the history with `all`, like `at`. */
            by?: components["schemas"]["By"];
            at?: components["schemas"]["Time"];
        };
        /**
         * @description The change of a value. Snapshots and responses always contain whole values, and so does a `put` if the value is
         *     shorter than 256 bytes or a delta would save little.
         *
         *     * `[v]`: the new value is `v`.
         *     * `[]`: remove this field.
         *     * `{"name": delta, …}`: apply each delta to that field of an object. Existing fields keep their position, and new
         *       fields are appended in the order given. For an array, the names are the indexes of existing items.
         *     * `[from, to, [items], …]`: build a new array. For each group of three, copy the old items from index `from` up to
         *       but excluding `to`, then append the `items`.
         */
        Delta: Record<string, never> | unknown[];
        /** @description A message that is not logged and has no revision. For a slow watcher, only the latest one per sender, topic and `to` stays queued, up to 1,024 messages or 256 KiB. Likewise, only the latest is delivered while the sender is over its share of CPU time. A node keeps up to 8 MiB of presence per session, where each value counts as twice its size plus 1 KiB. */
        Ephemeral: {
            topic: components["schemas"]["Key"];
            data: components["schemas"]["Value"];
            from: components["schemas"]["By"];
        };
        /** @description The rules of the caller's role, with its variables filled in, as a hint for a page. They have no `value` or quotas, and no condition on a key that the caller may not read, or may write. A server without tokens sends none. */
        Rights: {
            role: string;
            /** @description The rules by action. An action that is missing is not allowed. */
            allow: {
                [key: string]: {
                    /** @description A pattern of stores. If it is absent, the rule is for the default store. */
                    store?: string;
                    /** @description A pattern of keys, topics or roles. If it is absent, all of them match. */
                    name?: string;
                    /** @description The values that keys of the same store must have. */
                    while?: {
                        [key: string]: unknown;
                    };
                }[];
            };
        };
        Tally: {
            /** @description The 64 most frequent values, a string as itself and another scalar as its JSON text. By item, the most frequent items that fit into 16 KiB. Null if withheld. */
            counts: {
                [key: string]: number;
            } | null;
            /**
             * Format: int64
             * @description How many keys are not in `counts`.
             */
            other?: number;
            /** Format: int64 */
            total?: number;
            /**
             * Format: int64
             * @description By item, how many different authors the keys have.
             */
            users?: number;
            /** @description The revision at which the counts are exact. A stream cannot be resumed from it. */
            rev?: components["schemas"]["Rev"];
            /**
             * @description Why `counts` is null: no rule's condition holds, the node has not published a result under the minimum yet, the caller has lost the permission, or the node's memory for tallies is full. A node that begins to count in the middle of a poll usually needs between one and two times the minimum. An empty tally is always shown.
             * @enum {unknown}
             */
            withheld?: "while" | "min_changes" | "min_users" | "forbidden" | "tally_bytes";
        };
        /** @description Not a frame, but a table. Each field is a verb, and its schema is that of `ok` in the response. */
        SocketResults: {
            hello?: components["schemas"]["Welcome"];
            get?: components["schemas"]["GetResult"];
            list?: components["schemas"]["ListResult"];
            put?: components["schemas"]["Written"];
            update?: components["schemas"]["Computed"];
            append?: components["schemas"]["Computed"];
            remove?: components["schemas"]["Computed"];
            add?: components["schemas"]["Computed"];
            patch?: components["schemas"]["Computed"];
            delete?: components["schemas"]["Deleted"];
            merge?: components["schemas"]["Done"];
            replace?: components["schemas"]["Done"];
            txn?: components["schemas"]["TxnResult"];
            writes?: components["schemas"]["WritesResult"];
            watch?: components["schemas"]["Done"];
            unwatch?: components["schemas"]["Empty"];
            tally?: components["schemas"]["Empty"];
            acquire?: components["schemas"]["AcquireResult"];
            renew?: components["schemas"]["RenewResult"];
            release?: components["schemas"]["Done"];
            cancel?: components["schemas"]["Empty"];
            locks?: components["schemas"]["LocksResult"];
            validate?: components["schemas"]["ValidateResult"];
            peers?: components["schemas"]["PeersResult"];
            send?: components["schemas"]["Done"];
            messages?: components["schemas"]["KeptMessages"];
            delete_message?: components["schemas"]["Deleted"];
            set_self?: components["schemas"]["Done"];
            remove_peer?: components["schemas"]["Done"];
            set_role?: components["schemas"]["Done"];
            end?: components["schemas"]["Done"];
            leave?: components["schemas"]["Empty"];
            ping?: components["schemas"]["Pong"];
            auth?: components["schemas"]["AuthResult"];
        };
        Welcome: {
            /** @constant */
            v: 1;
            features: string[];
            /** @description Null if an observed room has no session. */
            session: components["schemas"]["ID"] | null;
            /** @description Absent for an observer. */
            peer?: components["schemas"]["ID"];
            /** @description The secret with which a later connection resumes this peer. */
            resume_key?: string;
            rev: components["schemas"]["Rev"];
            now: components["schemas"]["Time"];
            node: string;
            peer_resumed: boolean;
            stream_resumed: boolean;
            limits?: components["schemas"]["Limits"];
            grace_ms?: components["schemas"]["Millis"];
            ping_ms: components["schemas"]["Millis"];
            /**
             * Format: int64
             * @description How many requests may be in flight.
             */
            window: number;
            /**
             * Format: int64
             * @description How many items the request `writes` may have. A node without this field lacks that request.
             */
            max_writes?: number;
            /** @description The unknown fields of the request. */
            ignored?: string[];
            /** @description The options of the request that are in effect. */
            options?: ("deltas" | "interval_ms" | "own_locks" | "peer_count")[];
            rights?: components["schemas"]["Rights"];
        };
        /** @description The limits of the session's profile. In the description of a room, a backend gets its own; a `keys_per_store` of 150,000 is then for all stores together. */
        Limits: {
            /** Format: int64 */
            value_bytes: number;
            /** Format: int64 */
            keys_per_store: number;
            /** Format: int64 */
            stores: number;
            /** Format: int64 */
            session_bytes: number;
            /** Format: int64 */
            peers: number;
            /** Format: int64 */
            peer_data_bytes: number;
            /** Format: int64 */
            message_bytes: number;
            /** Format: int64 */
            locks: number;
            /** Format: int64 */
            lock_waiters: number;
            /** Format: int64 */
            writes_per_s: number;
            /** Format: int64 */
            writes_burst: number;
        };
        GetResult: {
            entry: components["schemas"]["Entry"] | null;
            rev: components["schemas"]["Rev"];
        };
        ListResult: {
            entries: components["schemas"]["Entry"][];
            next?: string;
            rev: components["schemas"]["Rev"];
        };
        Written: {
            version: components["schemas"]["Rev"];
            rev: components["schemas"]["Rev"];
        };
        /** @description The response to a retry has no `value` if the entry has changed since the first response, except for an `add`. */
        Computed: {
            value?: components["schemas"]["Value"];
            version: components["schemas"]["Rev"];
            rev: components["schemas"]["Rev"];
        };
        Deleted: {
            existed: boolean;
            rev: components["schemas"]["Rev"];
        };
        Done: {
            rev: components["schemas"]["Rev"];
        };
        TxnResult: {
            /** @description Whether the conditions held, and `then` ran. */
            applied: boolean;
            rev: components["schemas"]["Rev"];
            results: {
                version?: components["schemas"]["Rev"];
                value?: components["schemas"]["Value"];
                existed?: boolean;
                fence?: components["schemas"]["Fence"];
                entry?: components["schemas"]["Entry"] | null;
                /** @description The revision of a `get` that has no `entry`. In a transaction that writes other rooms, also that of the keys which the operation has written, or 0 for a deleted key. The transaction's own `rev` is then that of its last room. */
                rev?: components["schemas"]["Rev"];
            }[];
        };
        WritesResult: {
            /** @description The outcomes of the first writes, at least one. The others were not attempted, because of a conflict, a limit of work or memory, or 1 MiB of returned values. A repeat gets the same outcomes, but without values that have changed since, and without the details of a `forbidden` that no longer applies. */
            outcomes: {
                /** @description The result that the write has as a request of its own. */
                ok?: {
                    [key: string]: unknown;
                };
                error?: components["schemas"]["SocketError"];
            }[];
        };
        Empty: Record<string, never>;
        AcquireResult: {
            fence: components["schemas"]["Fence"];
            /** @description Absent for a lock without a TTL. */
            expires_in_ms?: components["schemas"]["Millis"];
        };
        RenewResult: {
            /** @description Absent for a lock without a TTL. */
            expires_in_ms?: components["schemas"]["Millis"];
        };
        LocksResult: {
            locks: components["schemas"]["Lock"][];
            next?: string;
            rev: components["schemas"]["Rev"];
        };
        ValidateResult: {
            valid: boolean;
            /** @description `released`, `expired` or `broken`, if the node still knows. */
            reason?: string;
            rev: components["schemas"]["Rev"];
        };
        PeersResult: {
            peers: components["schemas"]["Peer"][];
            next?: string;
            rev: components["schemas"]["Rev"];
        };
        KeptMessages: {
            messages: components["schemas"]["MessageEvent"][];
            next?: string;
            rev: components["schemas"]["Rev"];
        };
        Pong: {
            rev: components["schemas"]["Rev"];
            now: components["schemas"]["Time"];
        };
        AuthResult: {
            role: string;
        };
        /** @description After a code from 4000 to 4099, reconnect and resume. Codes from 4100 to 4199 are final. */
        CloseCode: 1000 | 4001 | 4002 | 4003 | 4005 | 4100 | 4101 | 4102 | 4103 | 4104 | 4105;
    };
    responses: never;
    parameters: never;
    requestBodies: never;
    headers: never;
    pathItems: never;
}
