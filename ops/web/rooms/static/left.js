// Counts down to a proposal's deadline in minutes, then in seconds. Screen readers announce only the last minute's start.

const endMs = performance.now() + 1000 * Number(document.getElementById("left").dataset.seconds);

function tell() {
  const line = document.getElementById("left");
  if (!line) return; // the proposal has been answered
  const words = JSON.parse(line.dataset.words);
  const seconds = Math.ceil((endMs - performance.now()) / 1000);
  const key = seconds <= 0 ? "over" : seconds <= 60 ? "seconds" : "minutes";
  line.textContent = words[key].replace("{seconds}", seconds).replace("{minutes}", Math.ceil(seconds / 60));
  const aloud = document.getElementById("left-aloud");
  if (seconds <= 60 && !aloud.textContent) aloud.textContent = line.textContent;
  setTimeout(tell, seconds <= 61 ? 1000 : 10_000);
}

tell();
