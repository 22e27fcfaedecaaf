using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.PropertyTests.Lsm;

/// <summary>A version of a key. Each character stands for one byte.</summary>
internal sealed record ModelVersion(string Key, long Revision, long Created = 0, long Count = 0, long Lease = 0, string Value = "")
{
    public bool IsLive => Count > 0;

    public bool IsJournal => Key.StartsWith("akka-persistence/", StringComparison.Ordinal);

    public static ModelVersion Of(KeyVersion version) => new(
        KeyModel.ToText(version.Key), version.ModRevision, version.CreateRevision, version.Version, version.Lease,
        KeyModel.ToText(version.Value.Span));

    public KeyVersion ToStored() => KeyVersion.Restored(KeyModel.ToBytes(Key), Revision, Created, Count, KeyModel.ToBytes(Value), Lease);
}

/// <summary>A range as in a request: an empty end selects one key, and a zero byte selects all later ones.</summary>
internal sealed record ModelRange(string From, string End)
{
    public static ModelRange All { get; } = new("\0", "\0");

    public KeyInterval Interval => new(KeyModel.ToBytes(From), KeyModel.ToBytes(End));

    public bool Has(string key) =>
        End.Length == 0 ? key == From : string.CompareOrdinal(key, From) >= 0 && (End == "\0" || string.CompareOrdinal(key, End) < 0);
}

/// <summary>All versions that were ever written.</summary>
internal sealed class KeyModel
{
    private readonly SortedList<string, List<ModelVersion>> _keys = new(StringComparer.Ordinal);

    public long Revision { get; private set; } = 1;

    /// <summary>The versions of each key, newest first.</summary>
    public IList<List<ModelVersion>> Keys => _keys.Values;

    public static byte[] ToBytes(string text) => Encoding.Latin1.GetBytes(text);

    public static string ToText(ReadOnlySpan<byte> bytes) => Encoding.Latin1.GetString(bytes);

    public ModelVersion? Find(string key, long revision) => FindLive(_keys.GetValueOrDefault(key, []), revision);

    public List<ModelVersion> List(ModelRange range, long revision = long.MaxValue) =>
        [.. Keys.Where(key => range.Has(key[0].Key)).Select(key => FindLive(key, revision)).OfType<ModelVersion>()];

    public List<ModelVersion> ListVersions(ModelRange range, long after, long last) =>
        [.. Keys.Where(key => range.Has(key[0].Key)).SelectMany(key => key).Where(one => one.Revision > after && one.Revision <= last)];

    /// <summary>Lists what a read or a watch can still see.</summary>
    public IEnumerable<ModelVersion> ListReadable(CompactionWatermark horizon)
    {
        foreach (var key in Keys)
        {
            var oldest = key[0].IsJournal ? Math.Max(horizon.All, horizon.Journals) : horizon.All;
            foreach (var version in key.Where(one => one.Revision > oldest)) yield return version;
            if (key.Find(one => one.Revision <= oldest) is { } last && (last.IsLive || last.Revision == oldest)) yield return last;
        }
    }

    public void AddEmptyRevision() => Revision++;

    public void Put(string key, string value, long lease, long revision)
    {
        var before = Find(key, revision);
        _keys.TryAdd(key, []);
        _keys[key].Insert(0, new(key, revision, before?.Created ?? revision, (before?.Count ?? 0) + 1, lease, value));
        Revision = revision;
    }

    public void Delete(IEnumerable<ModelVersion> live, long revision)
    {
        foreach (var version in live)
        {
            _keys[version.Key].Insert(0, new(version.Key, revision));
            Revision = revision;
        }
    }

    private static ModelVersion? FindLive(List<ModelVersion> key, long revision) =>
        key.Find(one => one.Revision <= revision) is { IsLive: true } live ? live : null;
}
