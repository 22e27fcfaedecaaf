using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Auth.Stored;
using ActorQuorum.StateMachine.Snapshots;
using ActorQuorum.Tests.Models;
using Google.Protobuf;

namespace ActorQuorum.PropertyTests.StateSnapshots;

/// <summary>Writes a random state of any format, as docs/internals/formats.md describes it. At most one part breaks a rule.</summary>
internal sealed class RandomState(Random random)
{
    private const long UsualRevision = 500;

    private readonly StateStream _stream = new();
    private readonly int _format = random.Next(1, 8);
    private long _revision = UsualRevision;
    private bool _isTransfer;

    public string? Flaw { get; private set; }

    public Dictionary<string, string> Content { get; } = [];

    /// <summary>Whether a store writes this state with the same bytes.</summary>
    public bool IsCanonical => _format is 5 or 6 && !_isTransfer;

    public byte[] Write()
    {
        if (Breaks("an impossible revision")) _revision = random.Pick(0, long.MaxValue);
        var keys = new StateStream();
        foreach (var key in "bdf".Where(_ => _revision > 0 && random.OneIn(2))) WriteKey(keys, key);
        var level = WriteHead();
        if (_format >= 4) WriteGaps();
        _stream.Write([.. keys.Bytes, 0]);
        if (_format == 1) return _stream.Bytes;
        WriteLeases();
        WriteBytes(Breaks("unreadable users") ? PickBrokenUsers() : AuthState.Initial.Encode());
        WriteBytes(Breaks("unreadable alarms") ? [255] : []);
        var hasWrites = _format == 6 || (_format == 7 && random.OneIn(2));
        if (_format == 7) _stream.WriteNumber(hasWrites ? 1 : 0);
        if (hasWrites) WriteDeduplicationTables();
        if (level >= 12) WriteTokenKey();
        return _stream.Bytes;
    }

    private void WriteDeduplicationTables()
    {
        WriteSessions();
        WriteIdempotencyKeys();
        _stream.WriteNumber(random.Next(9));
        _stream.WriteId(random.Next(9));
    }

    private void WriteTokenKey()
    {
        var key = new byte[Breaks("a short token key") ? 31 : 32];
        if (random.OneIn(2)) random.NextBytes(key);
        _stream.Write(key);
    }

    private bool Breaks(string flaw, int oneIn = 50)
    {
        if (Flaw is not null || !random.OneIn(oneIn)) return false;
        Flaw = flaw;
        return true;
    }

    private byte[] PickBrokenUsers() => random.OneIn(2)
        ? [255]
        : new StoredAuth { Users = { new StoredUser(), new StoredUser { CredentialRevision = 1 } } }.ToByteArray();

    /// <returns>The feature level.</returns>
    private int WriteHead()
    {
        var level = _format < 3 ? 1 : _format < 5 ? 2 : random.Next(1, FeatureLevel.Current + 1);
        if (_format >= 3 && Breaks("no level", oneIn: 20)) level = 0;
        if (_format >= 3 && Breaks("a newer level")) level = FeatureLevel.Current + 1;
        if (level >= 8 ? Flaw is null && random.OneIn(2) : Breaks("journals before their level"))
            _stream.WriteNumbers(10, PickJournalRevision(), PickJournalRevision(), 0);
        _isTransfer = _format >= 5 && random.OneIn(3);
        if (_isTransfer) _stream.WriteNumbers(9, Breaks("a transfer without its base", oneIn: 10) ? 1 : 0);
        _stream.WriteNumber(PickFormat());
        if (_format >= 3) _stream.WriteNumber(level);
        _stream.WriteNumber(_revision);
        _stream.WriteNumber(_format != 4 && Breaks("a future compaction") ? _revision + 2 : random.Next(2));
        _stream.WriteNumber(Content.Count + (Breaks("a wrong count") ? 1 : 0));
        return level;
    }

    private int PickFormat() => _format switch
    {
        1 when Breaks("no format") => 0,
        7 when Breaks("a newer format") => StateHeader.NewestFormat + 1,
        7 when _isTransfer && Breaks("nested formats", oneIn: 10) => random.Next(8, 12),
        _ => _format,
    };

    private long PickJournalRevision() => Breaks("future journals") ? _revision + 1 : random.Pick(1, _revision);

    private void WriteGaps()
    {
        var count = Flaw is not null ? 0 : Breaks("too many gaps") ? 65 : random.Pick(_format == 4 ? 1 : 0, 2, 64);
        _stream.WriteNumber(count);
        for (var left = count; left > 0; left--)
        {
            var after = UsualRevision - (2 * (left - 1));
            var before = after - 2;
            if (left == 1 && Breaks("an empty gap")) before++;
            if (left == 1 && count > 1 && Breaks("overlapping gaps")) before--;
            if (left == 1 && Breaks("a future gap")) after++;
            _stream.WriteNumbers(before, after);
        }
    }

    private void WriteKey(StateStream keys, char key)
    {
        keys.WriteNumbers(2, keys.WrittenBytes > 0 && Breaks("unordered keys") ? 'a' : key);
        var count = Breaks("no versions") ? 0 : random.Next(1, 3);
        for (var version = count; version > 0; version--)
        {
            var isNewest = version == count;
            var revision = !Breaks("unordered versions") ? 10 * version : isNewest ? _revision + 1 : 30;
            keys.WriteNumber(revision);
            if (version > 1 && random.OneIn(2))
            {
                WriteDelete(keys);
                continue;
            }

            keys.WriteNumber(Breaks("a wrong creation") ? random.Pick(0, revision + 1) : 10);
            keys.WriteNumber(Breaks("an endless version") ? long.MaxValue : version);
            if (_format > 1) keys.WriteId(isNewest && Breaks("an unknown lease") ? 9 : random.Next(3));
            keys.WriteNumbers(1, '0' + version);
            if (isNewest) Content[$"{key}"] = $"{version}";
        }

        keys.WriteNumber(0);
    }

    private void WriteDelete(StateStream keys)
    {
        keys.WriteNumbers(Breaks("a created delete") ? 10 : 0, 0);
        if (_format > 1) keys.WriteId(Breaks("a leased delete") ? 1 : 0);
        keys.Write(Breaks("a delete with a value") ? [1, 1] : [0]);
    }

    private void WriteLeases()
    {
        foreach (var id in Breaks("unordered leases") ? (int[])[2, 1] : [-1, 1, 2])
        {
            var seconds = Breaks("a wrong time to live") ? random.Pick(1, 9_000_000_001) : random.Pick(2, 60, 9_000_000_000);
            _stream.WriteId(id);
            _stream.WriteNumber(seconds);
            if (_format >= 5) _stream.WriteNumber(Breaks("too much time left") ? (seconds * 1000) + 1 : random.Pick(0, 1, seconds * 1000));
        }

        _stream.WriteId(0);
    }

    private void WriteSessions()
    {
        var count = Breaks("too many sessions", oneIn: 150) ? 16_385 : random.Next(4);
        _stream.WriteNumbers(1, count);
        for (var id = 1; id <= count; id++)
        {
            _stream.WriteId(id > 1 && Breaks("a repeated session") ? 1 : id);
            _stream.Write(random.Pick<byte[]>([0], [1], [2, (byte)'a']));
            _stream.WriteNumbers(random.Next(2), random.Next(2), Breaks("unordered sessions") ? 0 : id);
            var results = Breaks("too many results", oneIn: 400) ? 131_073 : random.Next(3);
            _stream.WriteNumber(results);
            for (var number = 1; number <= results; number++)
            {
                _stream.WriteNumbers(number > 1 && Breaks("unordered results", oneIn: 20) ? random.Next(2) : number, id);
                WriteResult();
            }
        }
    }

    private void WriteIdempotencyKeys()
    {
        var count = random.Next(4);
        _stream.WriteNumber(count);
        for (byte key = 1; key <= count; key++)
        {
            _stream.Write([.. new byte[15], key > 1 && Breaks("a repeated idempotency key") ? (byte)1 : key]);
            _stream.WriteNumbers(random.Next(), Breaks("unordered idempotency keys") ? 0 : key);
            WriteResult();
        }
    }

    private void WriteResult()
    {
        _stream.WriteNumbers(Breaks("an unknown code") ? 17 : 8 * random.Next(3), 1);
        WriteBytes("r"u8);
    }

    private void WriteBytes(ReadOnlySpan<byte> bytes)
    {
        _stream.WriteNumber(bytes.Length);
        _stream.Write(bytes);
    }
}
