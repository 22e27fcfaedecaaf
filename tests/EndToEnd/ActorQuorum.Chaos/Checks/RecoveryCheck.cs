using ActorQuorum.Chaos.Faults;
using ActorQuorum.Chaos.Histories;
using ActorQuorum.Chaos.Member;
using Akka.Cluster;

namespace ActorQuorum.Chaos.Checks;

/// <summary>Decides whether a cluster is whole again.</summary>
internal static class RecoveryCheck
{
    /// <summary>
    /// Returns what is still missing, or null. No downed process may be running. All five processes must see each other as Up and
    /// reachable, and every job must work. Only entries written after <paramref name="since"/> count as evidence.
    /// </summary>
    public static string? FindObstacle(History history, IReadOnlyList<string> running, double since)
    {
        if (running.FirstOrDefault(process => history.FindDowning(process) is not null) is { } downed)
            return $"{downed} was downed, but is still running";
        if (running.Count < Fault.Members.Count) return $"only {running.Count} processes are running";
        if (running.FirstOrDefault(process => !(history.LatestViews.GetValueOrDefault(process)?.Time > since)) is { } silent)
            return $"{silent} records no view";

        View[] views = [.. running.Select(process => history.LatestViews[process])];
        if (views.FirstOrDefault(view => !IsWhole(view, views)) is { } partial)
            return $"{partial.Process} sees {string.Join(' ', partial.Members)}, of which {partial.Unreachable} are unreachable";
        return Jobs.All.FirstOrDefault(job => !(history.LatestWork.GetValueOrDefault(job)?.Start > since)) is { } idle
            ? $"{idle} does not work"
            : null;
    }

    private static bool IsWhole(View view, View[] all) => view.Unreachable == 0 && view.Members.Count == all.Length
        && all.All(other => view.Members.TryGetValue(other.Self, out var status) && status == MemberStatus.Up);
}
