using ActorQuorum.Cli.Invocation;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;

namespace ActorQuorum.Cli.Doctor;

/// <summary>
/// The check of <c>aq doctor</c> for a journal's projections (event handlers that build read models). It finds projections that are
/// failing, that wait for an operator, or that keep deleted events from being freed although no application process runs them.
/// </summary>
internal static class ProjectionCheck
{
    /// <summary>Returns null if the journal has no projections.</summary>
    public static async Task<Check?> RunAsync(JournalRouter router)
    {
        var topology = await router.GetTopologyAsync(default);
        var registrations = await Task.WhenAll(topology.Clusters.Select(cluster => ProjectionRegistration.ListAsync(cluster, default)));
        var check = new Check("projections");

        // A journal can span several clusters (its parts), and each stores a registration of the projection with its offset and state.
        foreach (var perCluster in registrations.SelectMany(own => own).GroupBy(registration => registration.Name))
        {
            var subject = $"The projection '{perCluster.Key}' of journal '{router.Keys.Prefix}'";
            var advice = new OperatorAdvice(perCluster.Key, router.Keys.Prefix);
            var isRunning = (await ProjectionProgress.ReadAsync(router, perCluster.First(), default)).IsRunning;
            check.Facts.Add(isRunning ? perCluster.Key : $"{perCluster.Key} (not running)");
            var keptBytes = perCluster.Sum(registration => registration.Counters.KeptBytes);
            if (!isRunning && keptBytes > 0)
                check.Fail($"{subject} holds {Show.Size(keptBytes)}.", advice.Abandoned);
            if (advice.FindDefects([.. perCluster]) is { } defects) check.Fail($"{subject} may have a wrong read model.", defects);

            // Starting and catching up are not problems.
            var problem = perCluster.Select(registration => advice.DescribeStop(registration) ?? registration.Problem)
                .FirstOrDefault(text => text is not ("" or ProjectionStatus.Starting or ProjectionStatus.CatchingUp));
            if (problem is not null) check.Fail($"{subject} does not keep up.", problem);
        }

        return check.Facts.Count > 0 ? check : null;
    }
}
