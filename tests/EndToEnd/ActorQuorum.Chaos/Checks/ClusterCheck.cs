using ActorQuorum.Chaos.Histories;

namespace ActorQuorum.Chaos.Checks;

/// <summary>Checks the members' views of the cluster.</summary>
internal static class ClusterCheck
{
    /// <summary>
    /// Finds two processes that are Up at the same time, and whose views have no member in common. A view is valid until the process
    /// records its next one. A side that is still waiting for the resolver does not count, because its views contain the other side.
    /// </summary>
    public static IEnumerable<string> FindSplits(History history)
    {
        Dictionary<string, View> current = [];
        HashSet<(string, string)> reported = [];
        foreach (var view in history.All<View>().OrderBy(view => view.Time))
        {
            current.Remove(view.Process);
            if (!view.IsUp) continue;
            foreach (var other in current.Values.Where(other => !other.Members.Keys.Any(view.Members.ContainsKey)))
            {
                if (reported.Add((view.Process, other.Process)) && reported.Add((other.Process, view.Process)))
                    yield return $"two clusters at {view.Time:F3}: {Describe(other)}, and {Describe(view)}";
            }

            if (!ReferenceEquals(view, history.LatestViews[view.Process])) current[view.Process] = view;
        }
    }

    /// <summary>Finds processes that ended although they were not downed.</summary>
    public static IEnumerable<string> FindCrashes(History history) => history.All<Exit>()
        .Where(exit => history.FindDowning(exit.Process) is null)
        .Select(exit => $"{exit.Process} ended with code {exit.Code} at {exit.Time:F3}, although it was not downed");

    private static string Describe(View view) => $"{view.Process} is Up with [{string.Join(' ', view.Members.Keys.Order())}]";
}
