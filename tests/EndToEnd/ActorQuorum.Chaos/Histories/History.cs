using Akka.Cluster;

namespace ActorQuorum.Chaos.Histories;

/// <summary>Everything that happened in one cluster. The entries of each process must be added in their order.</summary>
internal sealed class History
{
    private readonly List<Entry> _entries = [];
    private readonly Dictionary<string, View> _latestViews = [];
    private readonly Dictionary<string, Work> _latestWork = [];
    private readonly Dictionary<string, double> _downedAt = [];

    /// <summary>The latest view of each process.</summary>
    public IReadOnlyDictionary<string, View> LatestViews => _latestViews;

    /// <summary>The latest work of each job.</summary>
    public IReadOnlyDictionary<string, Work> LatestWork => _latestWork;

    public IEnumerable<T> All<T>()
        where T : Entry => _entries.OfType<T>();

    /// <summary>Returns when the process saw itself downed, or an Up member removed it. Null if neither happened.</summary>
    public double? FindDowning(string process) =>
        _latestViews.TryGetValue(process, out var view) && _downedAt.TryGetValue(view.Self, out var time) ? time : null;

    public void Add(Entry entry)
    {
        _entries.Add(entry);
        if (entry is Work work && !(_latestWork.GetValueOrDefault(work.Job)?.Time > work.Time)) _latestWork[work.Job] = work;
        if (entry is not View view) return;
        if (view.Status is MemberStatus.Down or MemberStatus.Removed) MarkDowned(view.Self, view.Time);
        if (view.IsUp && _latestViews.TryGetValue(view.Process, out var previous))
        {
            foreach (var member in previous.Members.Keys.Except(view.Members.Keys)) MarkDowned(member, view.Time);
        }

        _latestViews[view.Process] = view;
    }

    private void MarkDowned(string member, double time) => _downedAt[member] = Math.Min(time, _downedAt.GetValueOrDefault(member, time));
}
