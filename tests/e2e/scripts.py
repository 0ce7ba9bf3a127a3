"""Python programs that several tests run in the lab, with `python3 -c`."""

# Listens as systemd does; prints each notification.
NOTIFIED = """
import socket
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.bind('/run/notify')
print('listening', flush=True)
while True:
    print(s.recv(4096).decode().strip(), flush=True)
"""

# Stops process PID for SECONDS.
PAUSE = """
import os, signal, sys, time
os.kill(int(sys.argv[1]), signal.SIGSTOP)
time.sleep(float(sys.argv[2]))
os.kill(int(sys.argv[1]), signal.SIGCONT)
"""

# Takes and frees a lock so often that the history forgets earlier writes.
LOCKER = "import os, sys\nfor _ in range(2500):\n    os.mkdir(sys.argv[1])\n    os.rmdir(sys.argv[1])"

# Removes at once far more than the history may keep. Rows of 1,030 bytes waste half of each page.
SWEEP = """
import os, sys
count, size = map(int, sys.argv[1:])
os.mkdir('/etc/pve/a%d' % size)
for i in range(count):
    with open('/etc/pve/a%d/%d' % (size, i), 'wb') as file:
        file.write(os.urandom(size))
os.rename('/etc/pve/a%d' % size, '/etc/pve/b%d' % size)
"""

# The system calls of Ansible's copy module: a temporary file, its owner and mode, a rename, then the wanted mode.
ANSIBLE = """
import os, shutil, sys, tempfile
fd, temporary = tempfile.mkstemp(prefix='.ansible_tmp', dir=os.path.dirname(sys.argv[1]), suffix='storage.cfg')
os.close(fd)
shutil.copy2('/run/src/sub/a', temporary)
os.chown(temporary, 0, 0)
os.rename(temporary, sys.argv[1])
os.chmod(sys.argv[1], 0o644)
"""

# As an expect script: runs a command at a terminal, and waits for each text in turn before it types the answer.
EXPECT = r"""
import json, os, pty, sys
steps = json.loads(sys.argv[1])
pid, terminal = pty.fork()
if pid == 0:
    os.execvp(sys.argv[2], sys.argv[2:])
unread = ""
try:
    while text := os.read(terminal, 4096).decode():
        print(text, end="", flush=True)
        unread += text
        while steps and steps[0][0] in unread:
            wanted, answer = steps.pop(0)
            unread = unread.split(wanted, 1)[1]
            os.write(terminal, answer.encode() + b"\n")
except OSError:  # the terminal is closed
    pass
status = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
sys.exit("never shown: %s" % steps if steps else status if status >= 0 else 128 - status)
"""

# In the switch: passes the UDP of machine 3 to the others 10 ms late. Not every kernel has netem.
DELAY = """
import collections, contextlib, os, select, socket, time
with contextlib.suppress(PermissionError):  # on a busy machine it would be so late that probes count as lost
    os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
def port(name, protocol):
    raw = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(protocol))
    raw.setsockopt(socket.SOL_SOCKET, 33, 1 << 24)  # SO_RCVBUFFORCE
    raw.bind((name, protocol))
    return raw
source, targets = port('net1port3', 3), [port('net1port1', 0), port('net1port2', 0)]
queue = collections.deque()
print('ready', flush=True)
while True:
    if select.select([source], [], [], max(0, queue[0][0] - time.monotonic()) if queue else None)[0]:
        frame, where = source.recvfrom(2000)
        if where[2] != socket.PACKET_OUTGOING and frame[12:14] == b'\\x08\\x00' and frame[23] == 17:
            queue.append((time.monotonic() + 0.010, frame[:40] + bytes(2) + frame[42:]))  # without the checksum
    while queue and queue[0][0] <= time.monotonic():
        frame = queue.popleft()[1]
        for target in targets:
            target.send(frame)
"""
