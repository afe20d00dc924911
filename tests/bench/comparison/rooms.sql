-- The real job in PostgreSQL. Times are minutes since Monday 00:00.

-- The weekly occupancy of each room in each term. Searching it reads one short row per candidate room, instead of all
-- of that room's bookings. No index covers "busy", and the pages have spare space, so its updates touch no index.
CREATE TABLE room_weeks (
    term int NOT NULL,
    seats int NOT NULL,
    room int NOT NULL,
    busy int4multirange NOT NULL DEFAULT '{}',
    PRIMARY KEY (term, seats, room)
) WITH (fillfactor = 30);

-- One row for each request. A denied request has no room.
CREATE TABLE bookings (
    idempotency_key bigint PRIMARY KEY,
    term int NOT NULL,
    course int NOT NULL,
    enrollment int NOT NULL,
    meetings int4multirange NOT NULL,
    room int,
    -- Term and room share one column, which makes the GiST index cheaper to search and to split.
    CONSTRAINT no_double_booking EXCLUDE USING gist ((term * 10000 + room) WITH =, meetings WITH &&)
        WHERE (room IS NOT NULL)
);

-- Book the smallest free room with enough seats and return it, or NULL if there is none. Bit 0 of "days" is Monday.
CREATE FUNCTION book(key bigint, in_term int, for_course int, students int, days int, starts int, ends int)
RETURNS int LANGUAGE plpgsql AS $$
DECLARE
    wanted int4multirange := '{}';
    smallest record;
    chosen int;
BEGIN
    SELECT room INTO chosen FROM bookings WHERE idempotency_key = key;
    IF FOUND THEN
        RETURN chosen;
    END IF;
    FOR day IN 0..6 LOOP
        IF days & (1 << day) <> 0 THEN
            wanted := wanted + int4multirange(int4range(day * 1440 + starts, day * 1440 + ends));
        END IF;
    END LOOP;
    LOOP
        SELECT seats, room INTO smallest FROM room_weeks
        WHERE term = in_term AND seats >= students AND NOT busy && wanted
        ORDER BY seats, room LIMIT 1;
        EXIT WHEN NOT FOUND;

        -- A row stays locked until the standby has its commit, so prefer an equally small room that nobody is booking.
        UPDATE room_weeks SET busy = busy + wanted
        WHERE term = in_term AND seats = smallest.seats AND room = (
            SELECT room FROM room_weeks
            WHERE term = in_term AND seats = smallest.seats AND room >= smallest.room AND NOT busy && wanted
            ORDER BY room LIMIT 1 FOR NO KEY UPDATE SKIP LOCKED
        )
        RETURNING room INTO chosen;
        EXIT WHEN FOUND;

        -- All of them are locked. Wait for the first, and search again if it was booked for these times.
        UPDATE room_weeks SET busy = busy + wanted
        WHERE term = in_term AND seats = smallest.seats AND room = smallest.room AND NOT busy && wanted
        RETURNING room INTO chosen;
        EXIT WHEN FOUND;
    END LOOP;
    -- A concurrent request with the same key fails here and changes nothing. Its retry gets the stored result.
    INSERT INTO bookings VALUES (key, in_term, for_course, students, wanted, chosen);
    RETURN chosen;
END
$$;
