import type { Claim, Peer, Room } from '../client/index.js';
import { type ChangeEvent } from 'react';
type Key<S> = keyof S & string;
export interface LockState {
    /** This client holds the lock. */
    mine: boolean;
    /** This client waits for the lock. */
    waiting: boolean;
    /** Who holds it, if that is a peer. */
    holder: Peer | undefined;
    /** Waits for the lock. Resolves to whether it was granted. */
    take(options?: {
        wait?: number;
    }): Promise<boolean>;
    /** Releases the lock, or ends the wait. */
    release(): void;
}
/** The hooks for what only one person has at a time. */
export declare function createLockHooks<S extends object>(useRoom: () => Room<S>): {
    useClaim: (key: Key<S> | (string & {})) => Pick<Claim, "mine" | "holder" | "take" | "release">;
    useLock: (key: Key<S> | (string & {})) => LockState;
    useEditLock: (key: Key<S>) => {
        mine: boolean;
        /** Who else edits the field now. */
        editor: Peer<unknown> | undefined;
        /** What was typed and could not be saved, because somebody else edits or the servers have refused it. */
        rejected: string | undefined;
        /** Forgets the rejected text. */
        dismiss: () => void;
        field: {
            value: string;
            readOnly: boolean;
            onFocus: () => void;
            onChange: (e: ChangeEvent<HTMLInputElement | HTMLTextAreaElement>) => void;
            onBlur: () => void;
        };
    };
};
export {};
