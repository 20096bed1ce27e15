import { type Entry, type KeyOf } from '../client/index.js';
/** A user who has taken part in a session. */
export interface WebhookUser {
    user: string;
    name?: string;
    first_at: string;
    last_at: string;
}
type StoredEntry<V> = Omit<Entry<V>, 'store'>;
interface Session {
    room: string;
    session: string;
    /** The revision of this state. Of two events of a session, the one with the higher `rev` is newer. */
    rev: number;
    started_at: string;
    /** The session came from a backup or a recovery, so you may already have a newer result for it. */
    restored?: boolean;
}
/** The `data` of an event that carries a session's state. */
export interface SessionState<S> extends Session {
    /** How many peers have joined. */
    peers?: number;
    users?: WebhookUser[];
    more_users?: true;
    /** The entries by store and key. Absent if the event has `state_url` or `state_lost`. */
    stores?: {
        default?: {
            [K in KeyOf<S>]?: StoredEntry<S[K]>;
        };
    } & Record<string, Record<string, StoredEntry<unknown>>>;
    /** Where to fetch a state that was too large for the request. `receiveWebhook` does that for you. */
    state_url?: string;
    /** The state was larger than the webhook's whole outbox. */
    state_lost?: true;
}
/** A value of a watched key that has ended. The state of the event still has it. */
export interface EndedKey {
    store: string;
    key: string;
    reason: 'expired' | 'deleted' | 'changed' | 'replaced' | 'unbound' | 'session';
}
/** A webhook delivery. `type` tells which fields its `data` has. */
export type WebhookEvent<S = Record<string, any>> = {
    /** The `webhook-id`. A delivery can arrive twice, and both copies have the same id. */
    id: string;
    timestamp: string;
    /** This is the sample of `conclave webhook test`. */
    test?: true;
} & ({
    type: 'session.started';
    data: Session;
} | {
    type: 'session.changed' | 'session.empty';
    data: SessionState<S>;
} | {
    type: 'key.ended';
    data: SessionState<S> & {
        ended?: EndedKey[];
    };
} | {
    type: 'session.ended';
    data: SessionState<S> & {
        ended_at: string;
        reason: 'empty' | 'idle' | 'ended';
    };
});
/** A `Request`, or the raw body and the headers from a framework such as Express. */
export type Delivery = Request | {
    body: string | Uint8Array | ArrayBuffer;
    headers: Headers | Record<string, string | string[] | undefined>;
};
export interface VerifyOptions {
    /** The webhook's secret (`whsec_…`), or several while you rotate it. */
    secret: string | string[];
    /** How far the delivery's timestamp may be from this machine's clock, in milliseconds. Default: 5 minutes. */
    tolerance?: number;
}
/**
 * Verifies a delivery by the rules of Standard Webhooks, and returns its event. Rejects with the code `unauthenticated`
 * if the delivery is not genuine or is too old.
 */
export declare function verifyWebhook<S = Record<string, any>>(delivery: Delivery, options: VerifyOptions): Promise<WebhookEvent<S>>;
export {};
