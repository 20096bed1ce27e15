/** Reports whether two tokens name the same user. For tokens that cannot be decoded, the servers decide. */
export declare const sameUser: (a: string, b: string) => boolean;
/** Reports whether two tokens differ only in their lifetime and id, as after a routine refresh. */
export declare function sameGrants(a: string, b: string): boolean;
