import type { BaseOptions } from '../client/index.js';
/** The room that a provider's props ask for. */
export interface RoomRequest {
    room: string;
    /** `token` is present but empty while the app is still loading it. */
    options: BaseOptions & {
        defaults?: object;
    };
    tokenKey?: unknown;
}
/** Reports whether two requests are for the same place in the same room. The user is compared separately. */
export declare function samePlace(a: RoomRequest, b: RoomRequest): boolean;
/** Reports whether two requests agree in the options that cannot change once a room is open. */
export declare function sameSettings(a: RoomRequest, b: RoomRequest): boolean;
/** Props such as `data={{ color }}` are new objects in each render, so they are compared by value. */
export declare function sameJSON(a: unknown, b: unknown): boolean;
export declare const awaitsToken: ({ options }: RoomRequest) => boolean;
