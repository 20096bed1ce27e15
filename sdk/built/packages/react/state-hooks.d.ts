import type { Changer, Item, Room } from '../client/index.js';
type Key<S> = keyof S & string;
/**
 * Writes a value, or changes it by a function that gets a draft. Passing `undefined` deletes the key. A function that
 * returns `undefined` keeps its draft; to delete the key, it returns `DELETE`.
 */
export type SetValue<V> = (value: V | undefined | Changer<V>) => Promise<void>;
/** The hooks that read and write the keys of a room. */
export declare function createStateHooks<S extends object>(useRoom: () => Room<S>): {
    useValue: <K extends Key<S>>(key: K) => [S[K], SetValue<S[K]>];
    useSelect: <T>(select: (state: Readonly<S>) => T) => T;
    useEntries: <P extends string>(prefix: P) => readonly Item<S[{ [K in keyof S & string]: K extends `${P}${string}` ? K : P extends K ? K : never; }[keyof S & string]], { [K in keyof S & string]: K extends `${P}${string}` ? K : P extends K ? K : never; }[keyof S & string]>[];
    useQueue: <D = true>(name: string) => {
        /** Who stands in the line, the first one first. */
        list: {
            peer: string;
            data: D;
            person: import("../client/index.js").Peer<unknown> | undefined;
        }[];
        /** The place of this client, from 1; 0 if it does not stand in the line. */
        place: number;
        /** Joins the line. Does nothing if this client stands in it already. */
        join: (data?: D) => Promise<void>;
        /** Leaves the line, or takes somebody else out of it. */
        leave: (peer?: string | undefined) => Promise<void>;
    };
};
export {};
