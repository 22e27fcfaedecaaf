using System.Diagnostics;
using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;
using ActorQuorum.Replicas;

namespace ActorQuorum.Cli.Doctor;

/// <summary>Collects the diagnostics for <c>aq doctor</c>, without changing anything.</summary>
/// <remarks>
/// <list type="number">
/// <item>Request the status of each given endpoint.</item>
/// <item>Fetch the member list from one of them, and contact the remaining members.</item>
/// <item>Request detailed measurements and readiness from every member, and estimate its clock offset from the round trip.</item>
/// </list>
/// </remarks>
/// <param name="etcd">The endpoints and the credentials.</param>
/// <param name="timeout">The timeout of each call.</param>
internal sealed class MemberExaminer(EtcdClient etcd, TimeSpan timeout)
{
    /// <exception cref="CommandFailedException">The cluster needs a login.</exception>
    public async Task<ExaminedMember[]> ExamineAllAsync()
    {
        var given = await Task.WhenAll(etcd.Endpoints.Select(endpoint => ContactAsync(endpoint.Address, endpoint)));
        if (given.All(contact => contact.Status is null) && given.Any(contact => EtcdErrors.NeedsLogin(contact.Failure)))
            throw new CommandFailedException(EtcdClient.NoUserAdvice);
        List<Endpoint> opened = [];
        try
        {
            var contacts = await ListMembersAsync(given) is { } list ? await ContactMembersAsync(list, given, opened) : given;
            var commitIndex = contacts.Max(contact => contact.Status?.RaftIndex) ?? 0;
            return await Task.WhenAll(contacts.Select(contact => ExamineAsync(contact, commitIndex)));
        }
        finally
        {
            foreach (var endpoint in opened) endpoint.Dispose();
        }
    }

    /// <summary>Whether an endpoint belongs to another cluster, or was removed from this one and still runs.</summary>
    private static bool IsForeignNode(StatusResponse status, MemberListResponse list)
    {
        if (status.Header.ClusterId != list.Header.ClusterId) return true;
        var isListed = list.Members.Any(member => member.ID == status.Header.MemberId);
        return !isListed && status.Problems.Any(problem => problem.Kind == ProblemKind.Removed.ToName());
    }

    private async Task<MemberListResponse?> ListMembersAsync(Contact[] given)
    {
        // Try members that know a leader first, because the others may have a stale member list.
        foreach (var contact in given.Where(contact => contact.Status is not null).OrderBy(contact => contact.Status!.Leader == 0))
        {
            try
            {
                return await contact.Endpoint!.CallAsync((node, options) => node.Cluster.MemberListAsync(new(), options), timeout);
            }
            catch (CallFailedException)
            {
                // Try the next endpoint. If none responds, only the given endpoints are checked.
            }
        }

        return null;
    }

    /// <summary>
    /// Contacts every listed member. A given endpoint is preferred to the member's advertised address, which may not be reachable from this
    /// machine.
    /// </summary>
    private async Task<Contact[]> ContactMembersAsync(MemberListResponse list, Contact[] given, List<Endpoint> opened)
    {
        var members = await Task.WhenAll(list.Members.OrderBy(member => member.Name, StringComparer.Ordinal).Select(FindAsync));
        return [.. members, .. given.Where(contact => contact.Status is { } status && IsForeignNode(status, list))];

        async Task<Contact> FindAsync(Member member)
        {
            var name = member.Name.Length > 0 ? member.Name : Show.Id(member.ID);
            var address = EndpointAddress.Parse(member.ClientURLs.FirstOrDefault() ?? "");
            var known = Array.Find(given, IsMember) ?? Array.Find(given, contact => contact.Endpoint!.Address == address);
            if (known is null && address is null) return new(name, null, null, null);
            if (known is null) opened.Add(etcd.Open(address!));
            var found = known ?? await ContactAsync(name, opened[^1]);
            return found.Status is null || IsMember(found)
                ? found with { Name = name }
                : new(name, found.Endpoint, null, "a different node responds at this address");

            bool IsMember(Contact contact) =>
                contact.Status?.Header is { } header && header.MemberId == member.ID && header.ClusterId == list.Header.ClusterId;
        }
    }

    private async Task<Contact> ContactAsync(string name, Endpoint endpoint)
    {
        try
        {
            return new(name, endpoint, await GetStatusAsync(endpoint, new()), null);
        }
        catch (CallFailedException e)
        {
            return new(name, endpoint, null, e.Message);
        }
    }

    /// <summary>
    /// Requests a member's measurements. The connection and login already exist, so the round trip is short enough to estimate the clock
    /// offset.
    /// </summary>
    private async Task<ExaminedMember> ExamineAsync(Contact contact, ulong commitIndex)
    {
        var member = new ExaminedMember(contact.Name, contact.Endpoint?.Address) { Failure = contact.Failure };
        if (contact is not { Status: not null, Endpoint: { } endpoint }) return member;
        try
        {
            var sentAt = DateTimeOffset.UtcNow;
            var started = Stopwatch.GetTimestamp();
            var status = await GetStatusAsync(endpoint, new() { Examine = true });
            var halfTrip = Stopwatch.GetElapsedTime(started) / 2;
            return member with
            {
                Status = status,
                ClockOffset = DateTimeOffset.FromUnixTimeMilliseconds(status.Examination?.ClockMs ?? 0) - (sentAt + halfTrip),
                ClockError = halfTrip,
                EarlierCommitIndex = commitIndex,
                Readiness = await NodeHealthResult.CheckAsync(endpoint, isLive: false, timeout),
            };
        }
        catch (CallFailedException e)
        {
            return member with { Failure = e.Message };
        }
    }

    private Task<StatusResponse> GetStatusAsync(Endpoint endpoint, StatusRequest request) =>
        endpoint.CallAsync((node, options) => node.Maintenance.StatusAsync(request, options), timeout);

    private sealed record Contact(string Name, Endpoint? Endpoint, StatusResponse? Status, string? Failure);
}
