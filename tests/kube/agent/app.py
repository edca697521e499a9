"""The app of the oracle: changes volumes at random, and describes them as a restore must have them.

It answers each line of JSON with one. It is Python because Node has neither mmap nor xattrs.
"""
import hashlib
import json
import mmap
import os
import random
import shutil
import stat
import struct
import sys

NAMES = [b"a", b"b", b"c", b"d", b"x.tmp", b"cache", b".skip", b"odd \xff\n"]
SIZE_LIMIT = 2048
# Beyond the size up to which the agent copies what it doubts.
LARGE = 17 << 20
mappings = {}
removed_directories = {}


def list_entries(top):
    """All paths from top on, a directory before its content."""
    yield top
    if stat.S_ISDIR(os.lstat(top).st_mode):
        for name in sorted(os.listdir(top)):
            yield from list_entries(os.path.join(top, name))


class Actions:
    """Each method without an underscore is one action. It may fail, as a rename onto a tree."""

    def __init__(self, volume, seed):
        self.top, self.dice, self.paths = volume, random.Random(seed), []
        self.away = volume + b".away"

    def _pick(self, test=lambda mode: True, with_top=False):
        paths = list(list_entries(self.top))[0 if with_top else 1:]
        self.paths.append(self.dice.choice([p for p in paths if test(os.lstat(p).st_mode)]))
        return self.paths[-1]

    def _file(self):
        return self._pick(stat.S_ISREG)

    def _plain(self):
        return self._pick(lambda mode: stat.S_ISREG(mode) or stat.S_ISDIR(mode), True)

    def _name(self):
        self._pick(stat.S_ISDIR, True)
        self.paths[-1] = os.path.join(self.paths[-1], self.dice.choice(NAMES))
        return self.paths[-1]

    def _write(self, path, mode):
        with open(path, mode) as file:
            file.write(self.dice.randbytes(self.dice.choice([0, 9, 9, 700, 3000])))

    def create(self):
        self._write(self._name(), "xb")

    def append(self):
        self._write(self._file(), "ab")

    def rewrite(self):
        self._write(self._file(), "wb")

    def write_and_keep_time(self):
        path = self._file()
        before = os.stat(path)
        with open(path, "r+b") as file:
            file.write(self.dice.randbytes(min(before.st_size, 4)))
        os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))

    def write_mapped(self):
        """The mapping stays, so only its first write after a flush changes a time."""
        own = mappings.setdefault(self.top, [])
        if not own or self.dice.random() < 0.3:
            file = open(self._file(), "r+b")
            own.append((file, mmap.mmap(file.fileno(), 0)))
        file, data = self.dice.choice(own)
        if os.fstat(file.fileno()).st_size > 0:
            data[0] = (data[0] + 1) % 256

    def grow(self):
        os.truncate(self._file(), LARGE)

    def mkdir(self):
        path = self._name()
        os.mkdir(path)
        self._write(os.path.join(path, self.dice.choice(NAMES)), "xb")

    def rename(self):
        os.rename(self._pick(), self._name())

    def link(self):
        os.link(self._file(), self._name())

    def link_many(self):
        """The names of one file then do not fit into the arguments of one program."""
        source, deep = self._file(), os.path.join(self.top, *[b"long" * 60] * 12)
        # Two such paths, one renamed into the other, would be longer than Linux allows.
        os.mkdir(self.top + b".has-deep-path")
        os.makedirs(deep)
        for number in range(48):
            os.link(source, b"%s/%d" % (deep, number))

    def symlink(self):
        os.symlink(self.dice.choice([b"..", b"a", b"missing"]), self._name())

    def mknod(self):
        os.mknod(self._name(), self.dice.choice([stat.S_IFIFO, stat.S_IFSOCK]) | 0o644)

    def remove(self):
        path = self._pick()
        (shutil.rmtree if stat.S_ISDIR(os.lstat(path).st_mode) else os.remove)(path)

    def leave_or_return(self):
        """A directory of the top one leaves the volume, and returns the next time."""
        os.makedirs(self.away, exist_ok=True)
        gone = os.listdir(self.away)
        name = gone[0] if gone else self._pick(stat.S_ISDIR)[len(self.top):].split(b"/")[1]
        ends = [os.path.join(self.top, name), os.path.join(self.away, name)]
        os.rename(*(reversed(ends) if gone else ends))

    def remove_or_rebuild(self):
        """Removes a directory, and builds it anew the next time, as an export does."""
        path = removed_directories.pop(self.top, None)
        if path is None:
            removed_directories[self.top] = self._pick(stat.S_ISDIR)
            shutil.rmtree(removed_directories[self.top])
        else:
            os.mkdir(path)
            self._write(os.path.join(path, b"rebuilt"), "xb")

    def chmod(self):
        os.chmod(self._plain(), self.dice.choice([0o600, 0o755, 0o2770, 0o4711]))

    def chown(self):
        owner = self.dice.choice([0, 70, 1000])
        os.lchown(self._pick(with_top=True), owner, owner + 1)

    def toggle_attribute(self):
        path = self._plain()
        name = self.dice.choice(["user.a", "system.posix_acl_access", "system.posix_acl_default"])
        entries = [(1, 7, -1), (2, 5, self.dice.randrange(9)), (4, 5, -1), (16, 5, -1), (32, 0, -1)]
        acl = struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *one) for one in entries)
        present = sorted(os.listxattr(path))
        if present and self.dice.random() < 0.7:
            os.removexattr(path, present[0])
        else:
            os.setxattr(path, name, acl)


def act(volume, action, seed):
    actions = Actions(os.fsencode(volume), seed)
    run = getattr(actions, action)
    try:
        run()
    except (OSError, IndexError, ValueError):
        return None
    return " ".join([action, *(ascii(path[len(actions.top):]) for path in actions.paths)])


def is_excluded(path, info, excludes):
    """What restic's manual says about the options that the oracle uses."""
    directory, name = os.path.split(path)
    is_marked = name != b".skip" and os.path.lexists(os.path.join(directory, b".skip"))
    return any({
        "--exclude=*.tmp": name.endswith(b".tmp"),
        "--exclude=cache": name == b"cache",
        "--exclude-if-present=.skip": is_marked,
        "--exclude-larger-than=2K": not stat.S_ISDIR(info.st_mode) and info.st_size > SIZE_LIMIT,
    }[option] for option in excludes)


def describe(volume, excludes):
    """One line for each entry: type, mode, owner, attributes, content, and its first name."""
    top = os.fsencode(volume)
    first_names, skipped, lines = {}, set(), []
    for path in list_entries(top):
        info = os.lstat(path)
        is_left_out = os.path.dirname(path) in skipped or stat.S_ISSOCK(info.st_mode)
        if path != top and (is_left_out or is_excluded(path, info, excludes)):
            skipped.add(path)
            continue
        facts = [path[len(top):], stat.filemode(info.st_mode), info.st_uid, info.st_gid]
        for name in sorted(os.listxattr(path, follow_symlinks=False)):
            facts += [name, os.getxattr(path, name, follow_symlinks=False).hex()]
        if stat.S_ISLNK(info.st_mode):
            facts.append(os.readlink(path))
        if stat.S_ISREG(info.st_mode):
            with open(path, "rb") as file:
                # No action writes to the middle of a large file.
                content = file.read(1 << 16)
                file.seek(max(file.tell(), info.st_size - (1 << 16)))
                content += file.read()
            facts += [info.st_size, hashlib.sha256(content).hexdigest()[:12]]
            facts.append(first_names.setdefault(info.st_ino, facts[0]))
        lines.append(" ".join(map(str, facts)))
    return lines


def end(volume):
    for file, data in mappings.pop(os.fsencode(volume), []):
        data.close()
        file.close()


with open(sys.argv[1]) as requests, open(sys.argv[2], "w") as answers:
    for line in requests:
        function, *arguments = json.loads(line)
        answer = {"act": act, "describe": describe, "end": end}[function](*arguments)
        print(json.dumps(answer), file=answers, flush=True)
