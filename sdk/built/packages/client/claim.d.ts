import { type Peer } from './replica.js';
/** Who has a claim, as the servers have confirmed it. */
export interface ClaimState {
    /** This client has the claim. */
    readonly mine: boolean;
    /**
     * Who has it; `undefined` while it is free. Without the right `peers` it has only ids. It is empty if the key was
     * written without a peer, for example by a backend that blocks a seat.
     */
    readonly holder: Partial<Peer> | undefined;
}
/**
 * A key that only one person has at a time: a seat, a turn, a role. It is an entry that is bound to its holder. So it
 * stays through a reload, and is free when the holder has left the room.
 */
export declare class Claim implements ClaimState {
    private readonly core;
    private readonly at;
    private readonly attempt;
    private last;
    private recovered;
    get mine(): boolean;
    get holder(): Partial<Peer<unknown>> | undefined;
    /** Returns `mine` and `holder`. It is the same object until one of them changes. */
    getState: () => ClaimState;
    /**
     * Takes the claim if it is free, or if the same person has it in another page. Resolves to who has it: a lost race is
     * no error. `value` is stored under the key. Default: the token's user, or `true`.
     */
    take: (value?: unknown) => Promise<ClaimState>;
    /** Gives the claim back. Does nothing if this client does not have it. */
    release: () => Promise<void>;
    /** Calls the listener soon, and when `mine` or `holder` changes. Returns a function that ends this. */
    subscribe: (listener: (state: ClaimState) => void) => (() => void);
    /**
     * Takes over what this person had in a page that has crashed. It looks only once: later, a holder without a
     * connection may be another tab that is being loaded again.
     */
    private recover;
    /** The write is not shown before its answer: both people in a race would see that they have won. */
    private write;
    private get self();
    private holderOf;
}
