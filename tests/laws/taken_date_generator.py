"""Draw histories that begin with talks in the lists' rooms and hours, so that classes are booked around them."""

from datetime import timedelta

from tests.laws.campus import FIRST_DAY, SEATS
from tests.laws.generator import Generator

TALKS = "Keynote", "Jubilee", "Panel", "Quiz"


class TakenDateGenerator(Generator):
    step_count = Generator.step_count + len(TALKS)

    def __init__(self, seed):
        super().__init__(seed)
        self.talks = list(TALKS)

    def next_time(self):
        return f"{self.now:%Y-%m-%d %H:%M}" if self.talks else super().next_time()

    def next_step(self, story, is_last):
        if not self.talks:
            return super().next_step(story, is_last)
        day = FIRST_DAY + timedelta(weeks=self.random.randint(2, 5), days=self.random.choice((0, 0, 0, 2, 4)))
        room = self.random.choice(("Large", *list(SEATS)[:3]))
        name = f"{self.talks.pop()} 01"
        return {"at": story.campus.now, "kind": "book_talk", "name": name, "room": room, "when": f"{day} 8:00-12:00"}
