using System.Globalization;
using System.Runtime.CompilerServices;

namespace ActorQuorum.Cli.Native;

/// <summary>
/// Makes the Native AOT build of <c>aq</c> honour the same heap limit environment variables as CoreCLR, because a node derives its quotas
/// from that limit. Native AOT by itself ignores a value that begins with <c>0x</c> and a name that begins with <c>COMPlus_</c>.
/// </summary>
internal static class HeapVariables
{
    /// <summary>Call this before anything reads the limit. Returns an error message, or null.</summary>
    public static string? Apply()
    {
        if (RuntimeFeature.IsDynamicCodeSupported) return null;
        foreach (var setting in (string[])["GCHeapHardLimit", "GCHeapHardLimitPercent"])
        {
            var variable = Environment.GetEnvironmentVariable($"DOTNET_{setting}") is null ? $"COMPlus_{setting}" : $"DOTNET_{setting}";
            var text = Environment.GetEnvironmentVariable(variable).AsSpan().Trim();
            if (text is ['0', 'x' or 'X', .. var digits]) text = digits;
            if (!ulong.TryParse(text, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out var limit) || limit == 0) continue;
            try
            {
                AppContext.SetData(setting, limit);
                GC.RefreshMemoryLimit();
                return null;
            }
            catch (InvalidOperationException)
            {
                return $"{variable} is too low or not valid. Set a hexadecimal number, or unset the environment variable.";
            }
        }

        return null;
    }
}
