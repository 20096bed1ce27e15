import type { RoomPrefix } from './list-rooms.js';
import type { RoomCondition } from './room-condition.js';
import type { RoomHandler, ServeRoomsOptions } from './serve-rooms.js';
import type { Transport } from './transport.js';
type Settings = Omit<ServeRoomsOptions, 'when'> & {
    key: string;
    when: RoomCondition;
    ttl: number;
    name: string;
};
/** One call of `serveRooms` (O1 to O6 of writing-a-client.md). */
export declare class Replica {
    private readonly transport;
    private readonly handler;
    private readonly settings;
    private readonly rooms;
    private readonly starts;
    /** The rooms whose lock this replica holds or asks for, and the ends of those turns. */
    private readonly turns;
    /** The turns whose handlers have started. */
    private serving;
    /** Ends the shortest wait before a request. */
    private wake?;
    /** The obstacles to all rooms that were logged since none was overdue. */
    private readonly obstacles;
    /** What was last reported. There is none until the watch has shown all rooms. */
    private load?;
    private readonly end;
    /** Aborts when the handlers must stop. */
    private readonly stopped;
    /** Aborts when the replica takes no more rooms. */
    private readonly closed;
    constructor(transport: Transport, handler: RoomHandler<any>, settings: Settings);
    run(prefix: RoomPrefix): Promise<void>;
    private follow;
    /** Asks for vacant rooms while there is space, and reports the load. */
    private update;
    private reportLoad;
    private takeTurn;
    /** Runs the handler under the room's lock. It throws if another replica was faster. */
    private serve;
    /** Says why a room has had no handler for a while. */
    private logOverdue;
}
export {};
