namespace ActorQuorum.Replicas;

/// <summary>
/// Chooses the spelling of the two metric label values that the first release spelled differently, so that existing dashboards can keep the
/// old ones. A node reports only one spelling, because both together would double every sum.
/// </summary>
internal static class OldLabelValues
{
    /// <summary>The name of the <see cref="AppContext"/> switch that selects the old spelling.</summary>
    public const string Switch = "ActorQuorum.UseOldMetricLabels";

    public static string Success => IsOn ? "Ok" : "OK";

    public static string NoSpace => IsOn ? "DiskNearlyFull" : "NoSpace";

    private static bool IsOn => AppContext.TryGetSwitch(Switch, out var isOn) && isOn;
}
