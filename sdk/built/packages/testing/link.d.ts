/** The options of `link`. */
export interface LinkOptions {
    /** The milliseconds that the link adds to each round trip, half in each direction. Default: 0. */
    delay?: number;
}
/** One person's connection to the nodes. Its functions also work when they are destructured. */
export interface Link {
    /** The URLs that lead through this link, for the option `servers` of any client, also in a browser. */
    readonly servers: string[];
    /** Breaks all connections, and every new one until `restore`. The nodes notice, so the grace period begins. */
    cut(): void;
    /** Lets requests through, but discards whatever the nodes send, until `restore`. Neither side is told. */
    loseResponses(): void;
    /** Ends the fault. Connections that have lost data are broken, so their clients reconnect. */
    restore(): void;
    /** Frees the link's ports. Stopping the cluster does this too. */
    close(): Promise<void>;
}
/** Opens a TCP proxy on loopback for each node. */
export declare function openLink(nodes: string[], given?: LinkOptions): Promise<Link>;
