/** The fields of an entry that a tally looks at. */
interface Counted {
    key: string;
    value: unknown;
    by: {
        user?: string;
    };
}
/** Counts entries as a node does. An entry without an author counts for the user that its key names after the prefix. */
export declare function countTally(entries: Counted[], prefix: string, byItem: boolean, rev: number): {
    counts: {
        [k: string]: number;
    };
    other: number;
    total: number;
    users?: number | undefined;
    rev: number;
};
export {};
