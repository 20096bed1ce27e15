import type { Outgoing, Reply } from './attempt.js';
/** Returns a request as a part of a batch that has this `Authorization`. The body stays as it was encoded. */
export declare function encodePart({ method, path, headers, body }: Outgoing, authorization?: string): string;
export declare const encodeBatch: (parts: string[]) => string;
/** Returns the responses of so many parts, or `undefined` if the text is not a node's response to them. */
export declare function decodeBatch(text: string, parts: number): Reply[] | undefined;
/** Reports whether a part, or its response, did not fit into its batch. It has then changed nothing. */
export declare const mustGoAlone: ({ ok, parsed }: Reply) => boolean;
/** Reports whether a node itself has refused a whole batch, for a reason that the next one need not meet. */
export declare function showsWorkingRoute(refusal: string): boolean;
