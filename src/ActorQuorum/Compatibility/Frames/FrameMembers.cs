using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Transport;

namespace ActorQuorum.Compatibility.Frames;

/// <summary>
/// The address book of <see cref="FrameNetwork"/>. It maps the addresses that Akka.Remote uses to the member IDs that an application's
/// <see cref="IFrameTransport"/> uses, and notifies that transport when a member is added or removed.
/// </summary>
internal sealed class FrameMembers(IFrameTransport transport, TimeProvider time)
{
    /// <summary>How long a removed member stays connected, so that Akka.Remote can send its last messages to it.</summary>
    private static readonly TimeSpan s_removalDelay = TimeSpan.FromSeconds(1);

    private readonly Dictionary<MemberId, Entry> _entries = [];
    private readonly Lock _gate = new();
    private bool _isStopped;

    /// <summary>Returns the ID for an address, or <c>MemberId.None</c>. A current member takes precedence over a former one.</summary>
    public MemberId Find(Func<string, bool> isAddress)
    {
        lock (_gate)
            return _entries.Where(entry => isAddress(entry.Value.Address)).OrderBy(entry => !entry.Value.IsMember).FirstOrDefault().Key;
    }

    public void Add(MemberId id, string address)
    {
        lock (_gate) Connect(id, new(address, IsMember: true));
    }

    /// <summary>Adds a node that is not a known member, such as a new leader, so that replies can be sent to it.</summary>
    public void AddSender(MemberId id, string address)
    {
        lock (_gate)
        {
            if (_entries.GetValueOrDefault(id) is { IsMember: true }) return;
            var others = _entries.Where(entry => !entry.Value.IsMember && entry.Key != id).ToList();
            if (others.Count >= Membership.MaxMembers) Disconnect(others[0].Key);
            Connect(id, new(address, IsMember: false));
        }
    }

    public async Task RemoveAsync(MemberId id)
    {
        lock (_gate)
        {
            if (!_entries.TryGetValue(id, out var entry)) return;
            _entries[id] = entry with { IsMember = false };
        }

        await Task.Delay(s_removalDelay, time).ConfigureAwait(false);
        lock (_gate)
        {
            if (_entries.GetValueOrDefault(id) is { IsMember: false }) Disconnect(id);
        }
    }

    /// <summary>Prevents any further calls to the transport.</summary>
    public void Stop()
    {
        lock (_gate) _isStopped = true;
    }

    private void Connect(MemberId id, Entry entry)
    {
        var isNew = _entries.GetValueOrDefault(id)?.Address != entry.Address;
        _entries[id] = entry;
        if (isNew && !_isStopped) transport.Connect(id, entry.Address);
    }

    private void Disconnect(MemberId id)
    {
        if (_entries.Remove(id) && !_isStopped) transport.Disconnect(id);
    }

    private sealed record Entry(string Address, bool IsMember);
}
