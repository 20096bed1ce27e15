/** A string that changes with everything that a token says about the person, but not with its lifetime. */
export declare function grantsOf(token: string): string;
/** What an access token says about the room and the person. The servers check its signature, not this. */
export declare function readToken(token: string): {
    room: string;
    identity: string;
    name: string | undefined;
    watches: true | undefined;
};
/** Reports whether a token is for this room, and for this person if one is given. */
export declare function names(token: string, { room, identity }: {
    room?: string;
    identity?: string;
}): boolean;
